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
import org.junit.jupiter.api.extension.*;

/**
 * A JUnit extension with one simulated Consul cluster for the whole JVM. It heals the cluster after each test, and
 * keeps its data. A test fails if one of its faults has had no effect, and a failure includes the cluster's report.
 * All errors are {@link IllegalStateException}s, so field initializers can call every method.
 *
 * <pre>
 * &#64;RegisterExtension
 * static final FakeConsul consul = FakeConsul.shared().put("config/color", "blue");
 * </pre>
 */
public final class FakeConsul implements BeforeEachCallback, AfterEachCallback {
    /** An option of {@link #inject}. */
    public enum FaultOption {
        /** Lets the test pass even if the fault has had no effect. */
        ALLOW_INCONCLUSIVE
    }

    private static final Duration START_TIMEOUT = Duration.ofSeconds(60);
    private static final Duration REQUEST_TIMEOUT = Duration.ofMinutes(5);
    private static final String READY = "ready: ";
    // The cluster lives as long as this script. Its standard input closes with the JVM, even after a kill.
    private static final String SCRIPT = "echo \"" + READY
        + "$CONSUL_HTTP_ADDR $CONSUL_SIM_ADDR $CONSUL_SIM_MANAGEMENT_TOKEN $CONSUL_SIM_TOKEN\" && exec cat";
    private static final int CONFLICT = 409;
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
        try {
            checkEnvironment();
        } catch (IllegalStateException error) {
            process.destroy();
            throw error;
        }
    }

    /** Writes a key at the leader, so your client's agent may be down. Waits for an election if necessary. */
    public FakeConsul put(String key, String value) {
        sim("PUT", "/leader/v1/kv/" + URLEncoder.encode(key, UTF_8).replace("+", "%20"), value);
        return this;
    }

    /** Injects a fault, such as <code>{"kind":"crash","selector":"leader"}</code>, and returns its state as JSON. */
    public String inject(String fault, FaultOption... options) {
        boolean allowsInconclusive = List.of(options).contains(FaultOption.ALLOW_INCONCLUSIVE);
        return sim("POST", "/faults?allow_inconclusive=" + allowsInconclusive, fault);
    }

    /** Undoes all faults, lets the clock run at its normal rate, and waits until the cluster has recovered. */
    public void heal() {
        sim("POST", "/test/end", "{}");
    }

    /** Calls the control API, and returns its response: {@code sim("GET", "/faults", "")}. */
    public String sim(String method, String path, String json) {
        return successfulBody(send(method, path, json));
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
            try {
                check(context.getExecutionException());
            } finally {
                heal();
            }
        } finally {
            testLock.unlock();
        }
    }

    /** Adds the report to a test's failure, or else fails the test if one of its faults has had no effect. */
    private void check(Optional<Throwable> failure) {
        var result = send("POST", "/test/check?format=text", "{}");
        boolean isInconclusive = result.statusCode() == CONFLICT;
        if (!isInconclusive) {
            successfulBody(result).lines().filter(warning -> !warning.isBlank()).forEach(System.err::println);
        }

        if (failure.isPresent()) {
            failure.get().addSuppressed(new Report(report()));
        } else if (isInconclusive) {
            throw new AssertionError("INCONCLUSIVE: " + result.body().strip()
                + ". To accept that, pass FaultOption.ALLOW_INCONCLUSIVE to inject.\n" + report());
        }
    }

    private String report() {
        String seed = sim("GET", "/seed", "").replaceAll("\\D", ""); // The JDK has no JSON parser.
        String text = sim("GET", "/test/report?format=text", "");
        return "To use the same seed again, pass \"-sim-seed=" + seed + "\".\n" + text.strip();
    }

    /** Carries the report as a suppressed exception, which test runners print with the failure. */
    @SuppressWarnings("serial")
    private static final class Report extends Exception {
        Report(String text) {
            super(text, null, false, false);
        }
    }

    /** Lets the cluster reject variables from which the code under test would take an ACL token. */
    private void checkEnvironment() {
        var names = new StringJoiner(",", "{\"variables\":[", "]}");
        System.getenv().forEach((name, value) -> {
            if (!value.isEmpty() && name.matches("\\w+")) {
                names.add('"' + name + '"');
            }
        });
        sim("POST", "/environment", names.toString());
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

        String values = ready.completeOnTimeout(null, START_TIMEOUT.toSeconds(), TimeUnit.SECONDS).join();
        if (values == null) {
            process.toHandle().destroyForcibly();
            throw new IllegalStateException("fake-consul has exited, or has no leader after 60s." + output);
        }
        return values;
    }

    private HttpResponse<String> send(String method, String path, String body) {
        if (!process.isAlive()) {
            throw new IllegalStateException("fake-consul has exited with status " + process.exitValue());
        }

        var request = HttpRequest.newBuilder(URI.create(controlURL + path))
            .method(method, HttpRequest.BodyPublishers.ofString(body))
            .header("User-Agent", "fake-consul-helper") // The journal's checks ignore these requests.
            .header("X-Consul-Token", token)
            .header("X-Sim-Token", controlToken)
            .timeout(REQUEST_TIMEOUT);
        try {
            return client.send(request.build(), HttpResponse.BodyHandlers.ofString());
        } catch (IOException error) {
            throw new IllegalStateException(method + " " + path + " failed: " + error, error);
        } catch (InterruptedException error) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("Interrupted while waiting for fake-consul", error);
        }
    }

    private static String successfulBody(HttpResponse<String> response) {
        if (response.statusCode() != 200) {
            throw new IllegalStateException(response.request().method() + " " + response.uri() + ": "
                + response.statusCode() + " " + response.body().strip());
        }
        return response.body();
    }
}
