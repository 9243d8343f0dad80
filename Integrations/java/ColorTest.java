// SPDX-License-Identifier: MIT
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.net.URI;
import java.net.http.*;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

class ColorTest {
    @RegisterExtension
    static final FakeConsul consul = new FakeConsul("-sim-servers", "3", "-sim-clients", "1");

    final HttpClient client = HttpClient.newHttpClient();
    final HttpRequest.Builder color = HttpRequest.newBuilder(
        URI.create("http://" + consul.address + "/v1/kv/config/color?raw"));

    /** The code under test. It must retry while there is no leader. */
    String readColor() throws Exception {
        while (true) {
            var response = client.send(color.GET().build(), HttpResponse.BodyHandlers.ofString());
            if (response.statusCode() == 200) {
                return response.body();
            }
            if (response.statusCode() < 500) {
                throw new IOException(response.statusCode() + " " + response.body());
            }
            Thread.sleep(100);
        }
    }

    @Test
    @Timeout(60)
    void colorCanBeReadAfterTheLeaderIsLost() throws Exception {
        var blue = HttpRequest.BodyPublishers.ofString("blue");
        assertEquals("true", client.send(color.PUT(blue).build(), HttpResponse.BodyHandlers.ofString()).body());
        consul.sim("/faults", "{\"kind\":\"crash\",\"selector\":\"leader\"}");
        assertEquals("blue", readColor());
    }
}
