// SPDX-License-Identifier: MIT
package fakeconsul;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.locks.ReentrantLock;
import java.util.regex.Pattern;
import org.junit.jupiter.api.extension.*;

/**
 * A JUnit extension with one simulated Consul cluster for the whole JVM. It heals the cluster after each test, and
 * keeps its data. All errors are {@link IllegalStateException}s, so field initializers can call every method.
 *
 * <pre>
 * &#64;RegisterExtension
 * static final FakeConsul consul = FakeConsul.shared().put("config/color", "blue");
 * </pre>
 */
public final class FakeConsul implements BeforeEachCallback, AfterEachCallback {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final String READY = "ready: ";
    // The cluster lives as long as this script. Its standard input closes with the JVM, even after a kill.
    private static final String SCRIPT = "echo \"" + READY
        + "$CONSUL_HTTP_ADDR $CONSUL_SIM_ADDR $CONSUL_SIM_MANAGEMENT_TOKEN $CONSUL_SIM_TOKEN\" && exec cat";
    // Consul's clients take their token from these variables.
    private static final List<String> TOKEN_VARIABLES =
        List.of("CONSUL_HTTP_TOKEN", "CONSUL_HTTP_TOKEN_FILE", "CONSUL_TOKEN");
    private static FakeConsul shared;

    /** The host and port of the agent for your client, such as {@code 127.0.0.1:39791}. */
    public final String address;
    /** The host of {@link #address}. */
    public final String host;
    /** The port of {@link #address}. */
    public final int port;
    /** The ACL token with all permissions. It is empty without ACLs. */
    public final String token;

    private final List<String> options;
    private final Process process;
    private final String controlURL;
    private final String controlToken;
    private final String datacenter;
    private final HttpClient client = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private final ReentrantLock testLock = new ReentrantLock();

    /**
     * Returns the JVM's cluster. The first call starts it, waits for a leader, and sets the system properties
     * {@code spring.cloud.consul.host} and {@code spring.cloud.consul.port}.
     *
     * @param options the flags of {@code fake-consul run}, which must be the same in all calls. By default, the cluster
     *     has three servers and a client agent.
     */
    public static synchronized FakeConsul shared(String... options) {
        if (shared == null) {
            shared = new FakeConsul(List.of(options));
            System.setProperty("spring.cloud.consul.host", shared.host);
            System.setProperty("spring.cloud.consul.port", String.valueOf(shared.port));
        }
        if (!shared.options.equals(List.of(options))) {
            throw new IllegalStateException("This JVM's cluster was started with the options " + shared.options
                + ", not " + List.of(options) + ". Pass the same options in all test classes.");
        }
        return shared;
    }

    private FakeConsul(List<String> options) {
        this.options = options;
        process = launch(options);

        String[] values = readReadyLine(process).split(" ", 4);
        address = values[0];
        host = address.substring(0, address.lastIndexOf(':'));
        port = Integer.parseInt(address.substring(host.length() + 1));
        controlURL = "http://" + values[1] + "/sim/v1";
        token = values[2];
        controlToken = values[3];
        for (String name : TOKEN_VARIABLES) {
            if (!token.isEmpty() && !System.getenv().getOrDefault(name, "").isEmpty()) {
                process.destroy();
                throw new IllegalStateException(
                    name + " is set, so your code would have a token that the test didn't give it. Unset the variable.");
            }
        }
        datacenter = findAgent("\"datacenter\": \"([^\"]+)\"[^{}]*\"http\": \"" + Pattern.quote(address) + "\"")
            .orElseThrow(() -> new IllegalStateException("No agent has the address " + address));
    }

    /** Writes a key at the leader, so your client's agent may be down. Waits for an election if necessary. */
    public FakeConsul put(String key, String value) {
        String path = "/v1/kv/" + URLEncoder.encode(key, UTF_8).replace("+", "%20");
        retry("Cannot put " + key, () -> send("PUT", controlURL + "/agents/" + leader() + path, value, TIMEOUT));
        return this;
    }

    /** Injects a fault, such as <code>{"kind":"crash","selector":"leader"}</code>, and returns its state as JSON. */
    public String inject(String fault) {
        return sim("POST", "/faults", fault);
    }

    /** Undoes all faults, lets the clock run at its normal rate, and waits until the cluster has recovered. */
    public void heal() {
        sim("DELETE", "/faults", "");
        sim("PUT", "/clock", "{\"mode\":\"running\"}");
        String url = "http://" + address + "/v1/catalog/nodes?consistent";
        retry("The cluster has not recovered", () -> {
            send("GET", url, "", TIMEOUT);

            // A server that was down returns without its vote, so the next crash would cost the quorum.
            var server = findAgent("\"name\": \"([^\"]+)\"[^{}]*\"voter\": false,\\s*\"raft\": \\{");
            if (server.isPresent()) {
                sim("POST", "/clock/advance", "{\"by\":\"2s\",\"heartbeats\":\"keep\"}");
                throw new IOException(server.get() + " is not a voter");
            }
        });
    }

    /** Calls the control API, and returns its response: {@code sim("GET", "/faults", "")}. */
    public String sim(String method, String path, String json) {
        try {
            return send(method, controlURL + path, json, Duration.ofMinutes(5));
        } catch (IOException error) {
            throw new IllegalStateException(method + " " + path + " failed: " + error, error);
        }
    }

    /** Runs one test at a time, even with parallel execution, because a fault affects all users of the cluster. */
    @Override
    public void beforeEach(ExtensionContext context) {
        testLock.lock();
    }

    @Override
    public void afterEach(ExtensionContext context) {
        if (!testLock.isHeldByCurrentThread()) {
            return; // An earlier extension has failed, so the test has not run.
        }
        try {
            Thread.interrupted(); // An interrupt of the test must not leave its faults behind.
            heal();
        } finally {
            testLock.unlock();
        }
    }

    private static Process launch(List<String> options) {
        if (!System.getenv().getOrDefault("FAKE_CONSUL_ENCLOSING", "").isEmpty()) {
            throw new IllegalStateException("The tests run inside `fake-consul run` or a scenario, whose faults would "
                + "not reach a second cluster. Run them directly, or connect to CONSUL_HTTP_ADDR. "
                + "To start one anyway, unset FAKE_CONSUL_ENCLOSING.");
        }

        String binary = System.getenv().getOrDefault("FAKE_CONSUL_BINARY", "");
        var command = new ArrayList<>(List.of(binary.isEmpty() ? "fake-consul" : binary, "run"));
        command.add("-hcl=simulation { default_servers = 3 }");
        command.addAll(options);
        command.addAll(List.of("--", "/bin/sh", "-c", SCRIPT));
        try {
            return new ProcessBuilder(command).redirectErrorStream(true).start();
        } catch (IOException error) {
            throw new IllegalStateException(
                error.getMessage() + ". Put fake-consul on the PATH, or set FAKE_CONSUL_BINARY.", error);
        }
    }

    /** Returns the values that the script prints. Copies all other output to {@code System.err}. */
    private static String readReadyLine(Process process) {
        var ready = new CompletableFuture<String>();
        var output = new StringBuffer();
        var reader = new Thread(() -> {
            process.inputReader(UTF_8).lines().forEach(line -> {
                if (line.startsWith(READY)) {
                    ready.complete(line.substring(READY.length()));
                } else {
                    output.append('\n').append(line);
                    System.err.println(line);
                }
            });
            ready.complete(null);
        }, "fake-consul output");
        reader.setDaemon(true);
        reader.start();

        String values = ready.completeOnTimeout(null, TIMEOUT.toSeconds(), TimeUnit.SECONDS).join();
        if (values == null) {
            process.toHandle().destroyForcibly();
            throw new IllegalStateException("fake-consul has exited, or has no leader after 60s." + output);
        }
        return values;
    }

    private String leader() throws IOException {
        String pattern = "\"name\": \"([^\"]+)\"[^{}]*\"datacenter\": \"" + Pattern.quote(datacenter)
            + "\"[^{}]*\"leader\": true[^{}]*\"process\": \"running\"";
        return findAgent(pattern).orElseThrow(() -> new IOException("there is no leader. Is the clock paused?"));
    }

    /** Returns the first group of a match in the list of agents. The JDK has no JSON parser. */
    private Optional<String> findAgent(String pattern) {
        var matches = Pattern.compile(pattern).matcher(sim("GET", "/cluster", "")).results();
        return matches.map(match -> match.group(1)).findFirst();
    }

    private interface Attempt {
        void run() throws IOException;
    }

    private static void retry(String problem, Attempt attempt) {
        long start = System.nanoTime();
        while (true) {
            try {
                attempt.run();
                return;
            } catch (IOException error) {
                if (System.nanoTime() - start > TIMEOUT.toNanos()) {
                    throw new IllegalStateException(problem + " after 60s: " + error, error);
                }
            }
            try {
                Thread.sleep(50);
            } catch (InterruptedException error) {
                throw interrupted(error);
            }
        }
    }

    /** Throws an {@link IOException} only if another attempt may succeed. */
    private String send(String method, String url, String body, Duration timeout) throws IOException {
        if (!process.isAlive()) {
            throw new IllegalStateException("fake-consul has exited with status " + process.exitValue());
        }

        var request = HttpRequest.newBuilder(URI.create(url))
            .method(method, HttpRequest.BodyPublishers.ofString(body))
            .header("User-Agent", "fake-consul-helper") // The journal's checks ignore these requests.
            .header("X-Consul-Token", token)
            .header("X-Sim-Token", controlToken)
            .timeout(timeout);
        HttpResponse<String> response;
        try {
            response = client.send(request.build(), HttpResponse.BodyHandlers.ofString());
        } catch (InterruptedException error) {
            throw interrupted(error);
        }

        if (response.statusCode() == 200) {
            return response.body();
        }
        String message = method + " " + url + ": " + response.statusCode() + " " + response.body().strip();
        if (response.statusCode() >= 500) {
            throw new IOException(message);
        }
        throw new IllegalStateException(message);
    }

    private static IllegalStateException interrupted(InterruptedException error) {
        Thread.currentThread().interrupt();
        return new IllegalStateException("Interrupted while waiting for fake-consul", error);
    }
}
