// SPDX-License-Identifier: MIT

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.apache.catalina.startup.Tomcat;
import org.springframework.http.ResponseEntity;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.context.support.AnnotationConfigWebApplicationContext;
import org.springframework.web.servlet.DispatcherServlet;
import org.springframework.web.servlet.mvc.method.annotation.RequestMappingHandlerAdapter;
import org.springframework.web.servlet.mvc.method.annotation.RequestMappingHandlerMapping;

/**
 * A subject for benchmarks of the exam: a service on Tomcat and Spring MVC that imitates Spring Cloud Consul.
 * It has four deliberate bugs, each marked with BUG.
 */
public final class Orders {
    private static final String CONSUL = "http://localhost:8500/v1/";
    private static final int PORT = 8080;
    private static final String SERVICE_ID = "orders-" + PORT;
    private static final Duration START_CPU_TIME = Duration.ofSeconds(8);
    private static final Duration CACHE_LIFETIME = Duration.ofSeconds(35);
    /** In order of precedence. */
    private static final List<String> FOLDERS =
        List.of("config/orders,default/", "config/orders/", "config/application,default/", "config/application/");

    private static final ObjectMapper JSON = new ObjectMapper();
    // BUG: no timeout, neither here nor on any request.
    private static final HttpClient HTTP =
        HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).executor(Executors.newFixedThreadPool(8)).build();

    private static final Config CONFIG = new Config();
    private static final LoadBalancer STOCK = new LoadBalancer();
    private static long catalogIndex;
    /** Keeps the compiler from removing the padding. */
    private static volatile long paddingResult = 1;

    public static void main(String[] arguments) throws Exception {
        Tomcat tomcat = startTomcat();
        InetAddress address = ownAddress();
        System.out.println("Starting on " + address.getCanonicalHostName()); // Spring's reverse DNS lookup.
        padStart();

        retry("config", CONFIG::load);
        tomcat.getConnector(); // Opens the port.
        repeat("config-watch", 1, CONFIG::watch);
        repeat("catalog-watch", 1, Orders::watchCatalog);
        repeat("stock-caller", 2, STOCK::call);

        // BUG: registers once, and never notices when the agent loses the registration.
        retry("registration", () -> register(address.getHostAddress()));
        Runtime.getRuntime().addShutdownHook(new Thread(
            () -> attempt("deregistration", () -> put("agent/service/deregister/" + SERVICE_ID, ""))));
        tomcat.getServer().await();
    }

    private static Tomcat startTomcat() throws Exception {
        Path base = Files.createTempDirectory(Path.of(System.getenv().getOrDefault("TMPDIR", "/tmp")), "orders");
        var tomcat = new Tomcat();
        tomcat.setBaseDir(base.toString());
        tomcat.setPort(PORT);
        var spring = new AnnotationConfigWebApplicationContext();
        spring.register(RequestMappingHandlerMapping.class, RequestMappingHandlerAdapter.class, Endpoints.class);
        var servlet = Tomcat.addServlet(tomcat.addContext("", null), "spring", new DispatcherServlet(spring));
        servlet.setLoadOnStartup(1);
        servlet.addMapping("/");
        tomcat.start();
        return tomcat;
    }

    private static InetAddress ownAddress() throws IOException {
        return NetworkInterface.networkInterfaces()
            .flatMap(NetworkInterface::inetAddresses)
            .filter(address -> address instanceof Inet4Address && !address.isLoopbackAddress())
            .findFirst()
            .orElse(InetAddress.getLoopbackAddress());
    }

    /** Computes until the start has cost as much as Spring Boot's. A batch takes roughly 0.1s. */
    private static void padStart() {
        while (ProcessHandle.current().info().totalCpuDuration().orElseThrow().compareTo(START_CPU_TIME) < 0) {
            long value = paddingResult;
            for (int step = 0; step < 50_000_000; step++) {
                value ^= value << 13;
                value ^= value >>> 7;
                value ^= value << 17;
            }
            paddingResult = value;
        }
    }

    private static void register(String host) throws Exception {
        var service = JSON.createObjectNode()
            .put("ID", SERVICE_ID).put("Name", "orders").put("Address", host).put("Port", PORT);
        service.putObject("Check")
            .put("HTTP", "http://" + host + ":" + PORT + "/actuator/health").put("Interval", "10s");
        put("agent/service/register", service.toString());
    }

    private static void watchCatalog() throws Exception {
        catalogIndex = get("catalog/services?wait=2s&index=" + catalogIndex).indexAfter(catalogIndex);
    }

    @RestController
    public static class Endpoints {
        /** Shows what the service believes, without asking Consul. */
        @GetMapping(path = "/status", produces = "application/json;charset=UTF-8")
        public String status() {
            var values = CONFIG.values;
            var status = JSON.createObjectNode()
                .put("greeting", values.getOrDefault("greeting", "none"))
                .put("limit", values.getOrDefault("limit", "none"));
            STOCK.instances.forEach(status.putArray("instances")::add);
            return status.toString();
        }

        @GetMapping("/actuator/health")
        public ResponseEntity<String> health() {
            boolean up = attempt("health", () -> {
                if (get("status/leader").body().asText().isEmpty()) {
                    throw new IOException("no leader");
                }
                // Two of Spring's health indicators read the catalog.
                get("catalog/services");
                get("catalog/services");
            });
            return up ? ResponseEntity.ok("UP") : ResponseEntity.status(503).body("DOWN");
        }
    }

    private static final class Config {
        volatile Map<String, String> values = Map.of();
        private Map<String, Reply> replies = Map.of();

        /** Reads all folders, and changes nothing unless every read succeeds. */
        void load() throws Exception {
            var newValues = new HashMap<String, String>();
            var newReplies = new HashMap<String, Reply>();
            for (String folder : FOLDERS) {
                Reply reply = get("kv/" + folder + "?recurse");
                newReplies.put(folder, reply);
                for (JsonNode entry : reply.body()) {
                    String name = entry.path("Key").asText().substring(folder.length());
                    byte[] value = entry.path("Value").binaryValue();
                    newValues.putIfAbsent(name, value == null ? "" : new String(value, StandardCharsets.UTF_8));
                }
            }
            values = newValues;
            replies = newReplies;
        }

        /** Waits on one folder after the other. Unlike Spring, it heeds a 404, so that it notices deletions. */
        void watch() throws Exception {
            for (String folder : FOLDERS) {
                Reply previous = replies.get(folder);
                Reply reply = get("kv/" + folder + "?recurse&wait=55s&index=" + previous.index());
                if (reply.index() < previous.index() || !reply.body().equals(previous.body())) {
                    load();
                } else {
                    replies.put(folder, reply);
                }
            }
        }
    }

    private static final class LoadBalancer {
        volatile List<String> instances = List.of();
        private long expiry = System.nanoTime();
        private int turn;

        void call() throws Exception {
            if (System.nanoTime() - expiry >= 0 && !attempt("discovery", this::discover)) {
                instances = List.of(); // BUG: forgets its instances.
            }
            if (!instances.isEmpty()) {
                String instance = instances.get(Math.floorMod(turn++, instances.size()));
                var request = HttpRequest.newBuilder(URI.create("http://" + instance + "/")).build();
                HTTP.send(request, BodyHandlers.discarding());
            }
        }

        private void discover() throws Exception {
            var found = new ArrayList<String>();
            // BUG: ignores health checks.
            for (JsonNode entry : get("health/service/stock?passing=false").body()) {
                String host = entry.at("/Service/Address").asText("");
                if (host.isEmpty()) {
                    host = entry.at("/Node/Address").asText();
                }
                found.add((host.contains(":") ? "[" + host + "]" : host) + ":" + entry.at("/Service/Port").asInt());
            }
            instances = found;
            expiry = System.nanoTime() + CACHE_LIFETIME.toNanos();
        }
    }

    private record Reply(JsonNode body, long index) {
        /** The index for the next blocking query, which starts over if Consul's has gone back. */
        long indexAfter(long previous) {
            return index < previous ? 0 : index;
        }
    }

    private static Reply get(String path) throws Exception {
        var response = HTTP.send(HttpRequest.newBuilder(URI.create(CONSUL + path)).build(), BodyHandlers.ofString());
        boolean emptyFolder = response.statusCode() == 404 && path.startsWith("kv/");
        if (response.statusCode() != 200 && !emptyFolder) {
            throw new IOException(response.toString());
        }
        long index = Math.max(1, response.headers().firstValueAsLong("X-Consul-Index").orElse(1));
        return new Reply(JSON.readTree(emptyFolder ? "[]" : response.body()), index);
    }

    private static void put(String path, String body) throws Exception {
        var request = HttpRequest.newBuilder(URI.create(CONSUL + path)).PUT(BodyPublishers.ofString(body)).build();
        var response = HTTP.send(request, BodyHandlers.discarding());
        if (response.statusCode() != 200) {
            throw new IOException(response.toString());
        }
    }

    private interface Task {
        void run() throws Exception;
    }

    /** Returns whether the task succeeded, and logs its error otherwise. */
    private static boolean attempt(String name, Task task) {
        try {
            task.run();
            return true;
        } catch (Exception error) {
            System.err.println(name + ": " + error);
            return false;
        }
    }

    private static void retry(String name, Task task) throws InterruptedException {
        while (!attempt(name, task)) {
            Thread.sleep(1000);
        }
    }

    private static void repeat(String name, int pauseSeconds, Task task) {
        Executors.newSingleThreadScheduledExecutor(work -> new Thread(work, name))
            .scheduleWithFixedDelay(() -> attempt(name, task), 0, pauseSeconds, TimeUnit.SECONDS);
    }
}
