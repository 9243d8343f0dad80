// SPDX-License-Identifier: MIT
import java.io.*;
import java.net.URI;
import java.net.http.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import org.junit.jupiter.api.extension.*;

/** A JUnit 5 extension: a simulated Consul for the tests of a class. Its data is reset before each test. */
public final class FakeConsul implements BeforeAllCallback, BeforeEachCallback, AfterAllCallback {
    private final List<String> command = new ArrayList<>(List.of("fake-consul", "run"));
    private Process process;
    private String control;
    private String token;
    /** Host and port for clients. */
    public String address;

    /** Takes the options of {@code fake-consul agent}. */
    public FakeConsul(String... options) {
        command.addAll(List.of(options));
        // Prints the addresses. Exits when its standard input closes, and therefore with the JVM.
        command.addAll(List.of("--", "sh", "-c", "echo $CONSUL_HTTP_ADDR $CONSUL_SIM_ADDR \"$CONSUL_SIM_TOKEN\" && cat"));
    }

    @Override
    public void beforeAll(ExtensionContext context) throws IOException {
        if (!System.getenv().getOrDefault("FAKE_CONSUL_ENCLOSING", "").isEmpty()) {
            throw new IOException("The tests run inside `fake-consul run` or a scenario, whose faults would not reach "
                + "a second cluster. Run them directly, or connect to CONSUL_HTTP_ADDR. "
                + "To start one anyway, unset FAKE_CONSUL_ENCLOSING.");
        }
        process = new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
        String line = CompletableFuture.supplyAsync(() -> process.inputReader().lines().findFirst().orElse(null))
            .completeOnTimeout(null, 60, TimeUnit.SECONDS).join();
        if (line == null) {
            process.toHandle().destroyForcibly();
            throw new IOException("fake-consul exited or has no leader after 60s; see its standard error");
        }
        address = line.split(" ")[0];
        control = line.split(" ")[1];
        token = line.split(" ", 3)[2];
    }

    @Override
    public void beforeEach(ExtensionContext context) throws Exception {
        sim("/reset", "{}");
    }

    @Override
    public void afterAll(ExtensionContext context) throws Exception {
        if (control == null) {
            return; // beforeAll has failed.
        }
        process.getOutputStream().close();
        if (!process.waitFor(60, TimeUnit.SECONDS)) {
            process.destroyForcibly();
        }
        if (process.waitFor() != 0) {
            throw new IOException("fake-consul exited with status " + process.exitValue());
        }
    }

    /** Posts to the control API: {@code sim("/faults", "{\"kind\":\"crash\",\"selector\":\"leader\"}")}. */
    public String sim(String path, String json) throws IOException, InterruptedException {
        var request = HttpRequest.newBuilder(URI.create("http://" + control + "/sim/v1" + path))
            .header("X-Sim-Token", token)
            .timeout(Duration.ofMinutes(5)).POST(HttpRequest.BodyPublishers.ofString(json)).build();
        var response = HttpClient.newHttpClient().send(request, HttpResponse.BodyHandlers.ofString());
        if (response.statusCode() != 200) {
            throw new IOException(response.body());
        }
        return response.body();
    }
}
