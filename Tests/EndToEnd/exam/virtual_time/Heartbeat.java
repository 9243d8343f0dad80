// SPDX-License-Identifier: MIT
// A service that keeps itself registered, with a TTL check.
//
// usage: java Heartbeat [registers-once]
//   registers-once   Bug: it doesn't register again if the agent has lost the service.

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpTimeoutException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;

public class Heartbeat {
    private static final HttpClient CLIENT = HttpClient.newHttpClient();

    public static void main(String[] arguments) throws IOException, InterruptedException {
        var registersOnce = List.of(arguments).contains("registers-once");
        var id = "orders-" + System.getenv().getOrDefault("REPLICA", "1").replace("replica-", "");
        var service = """
            {"ID": "%s", "Name": "orders", "Check": {"TTL": "15s"}}""".formatted(id);

        var isRegistered = false;
        while (true) {
            if (!isRegistered) {
                isRegistered = put("/v1/agent/service/register", service) == 200;
            }
            if (isRegistered) {
                isRegistered = put("/v1/agent/check/pass/service:" + id, "") != 404 || registersOnce;
            }

            Thread.sleep(3000);
        }
    }

    /** Returns the status of the response, or 0 if there is none. */
    private static int put(String path, String body) throws IOException, InterruptedException {
        var request = HttpRequest.newBuilder(URI.create("http://" + System.getenv("CONSUL_HTTP_ADDR") + path))
            .timeout(Duration.ofSeconds(5))
            .PUT(HttpRequest.BodyPublishers.ofString(body))
            .build();
        try {
            var status = CLIENT.send(request, HttpResponse.BodyHandlers.discarding()).statusCode();
            log(path, String.valueOf(status));
            return status;
        } catch (IOException error) {
            log(path, error instanceof HttpTimeoutException ? "timeout" : "error");
            return 0;
        }
    }

    private static void log(String path, String outcome) throws IOException {
        var folder = System.getenv("REQUEST_LOGS");
        if (folder != null) {
            var file = Path.of(folder, String.valueOf(ProcessHandle.current().pid()));
            var line = "%d PUT %s %s\n".formatted(System.currentTimeMillis(), path, outcome);
            Files.writeString(file, line, StandardOpenOption.CREATE, StandardOpenOption.APPEND);
        }
    }
}
