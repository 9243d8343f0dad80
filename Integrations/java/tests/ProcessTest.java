// SPDX-License-Identifier: MIT
package tests;

import static org.junit.jupiter.api.Assertions.*;

import fakeconsul.FakeConsul;
import java.lang.reflect.Proxy;
import java.nio.file.*;
import java.util.*;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.io.TempDir;

/** Tests the start and the end of the cluster, which need a JVM of their own. */
class ProcessTest {
    /** Starts a cluster, and runs one test, which lasts until the standard input closes. */
    public static void main(String[] options) throws Exception {
        var consul = FakeConsul.shared(options).put("color", "blue");
        // The extension only asks the context for the test's exception.
        var context = (ExtensionContext) Proxy.newProxyInstance(ProcessTest.class.getClassLoader(),
            new Class<?>[] {ExtensionContext.class}, (proxy, method, arguments) -> Optional.empty());
        consul.beforeEach(context);
        String query = System.getenv().getOrDefault("TEST_QUERY", "color?raw&token=" + consul.token);
        System.out.println(new Client(consul.address).get("kv/" + query));
        System.in.read();
        consul.afterEach(context);
    }

    static Process startJVM(Map<String, String> variables, String... options) throws Exception {
        String java = System.getProperty("java.home") + "/bin/java";
        var command = new ArrayList<>(List.of(java, "-cp", System.getProperty("java.class.path"), "tests.ProcessTest"));
        command.addAll(List.of(options));
        var builder = new ProcessBuilder(command);
        builder.environment().putAll(variables);
        return builder.start();
    }

    static ProcessHandle waitForCluster(Process jvm) throws Exception {
        assertEquals("blue", jvm.inputReader().readLine());
        return jvm.children().findAny().get();
    }

    static void assertFails(String message, Process jvm) throws Exception {
        jvm.getOutputStream().close();
        String output = new String(jvm.getErrorStream().readAllBytes());
        assertEquals(1, jvm.waitFor(), output);
        assertTrue(output.substring(output.indexOf("IllegalStateException")).contains(message), output);
    }

    @Test
    void clusterEnds_whenTheJVMIsKilled() throws Exception {
        var jvm = startJVM(Map.of());
        waitForCluster(jvm);
        // A process without a parent can remain as a zombie, which Java takes for alive. But it has no command.
        var processes = jvm.descendants().toList();
        jvm.toHandle().destroyForcibly();

        long start = System.nanoTime();
        while (processes.stream().anyMatch(process -> process.info().command().isPresent())) {
            assertTrue(System.nanoTime() - start < TimeUnit.MINUTES.toNanos(1), "the cluster is still running");
            Thread.sleep(50);
        }
    }

    @Test
    void jvmExits_withTokensAndTwoDatacenters() throws Exception {
        var jvm = startJVM(Map.of(), "-sim-acl", "deny", "-sim-token", "a secret", "-sim-datacenters", "dc1=1,dc2=1+1");
        waitForCluster(jvm);
        jvm.getOutputStream().close();
        assertEquals(0, jvm.waitFor());
    }

    @Test
    void clusterStartsWithSeedData(@TempDir Path folder) throws Exception {
        Files.writeString(Files.createDirectory(folder.resolve("kv")).resolve("seeded"), "blue");
        var jvm = startJVM(Map.of("TEST_QUERY", "seeded?raw"), "-sim-seed-data", folder.toString());
        jvm.getOutputStream().close();
        assertEquals("blue", jvm.inputReader().readLine());
    }

    @Test
    void clusterHasTheChosenDatacenter() throws Exception {
        var jvm = startJVM(Map.of("TEST_QUERY", "color?raw&dc=berlin"), "-datacenter", "berlin");
        jvm.getOutputStream().close();
        assertEquals("blue", jvm.inputReader().readLine());
    }

    @Test
    void clientWithoutATokenIsDenied() throws Exception {
        var jvm = startJVM(Map.of("TEST_QUERY", "color?raw"), "-sim-acl", "deny");
        jvm.getOutputStream().close();
        assertTrue(jvm.inputReader().readLine().contains("Permission denied"));
    }

    @Test
    void startFails_whenClientsWouldInheritAToken() throws Exception {
        var jvm = startJVM(Map.of("CONSUL_HTTP_TOKEN", "a developer's"), "-sim-acl", "deny");
        assertFails("CONSUL_HTTP_TOKEN is set", jvm);
    }

    @Test
    void testFails_whenTheSimulationHasDied() throws Exception {
        var jvm = startJVM(Map.of());
        var cluster = waitForCluster(jvm);
        cluster.destroyForcibly();
        cluster.onExit().get();
        assertFails("fake-consul has exited", jvm);
    }

    @Test
    void startFails_whenTheBinaryIsMissing() throws Exception {
        assertFails("Put fake-consul on the PATH", startJVM(Map.of("FAKE_CONSUL_BINARY", "/missing/fake-consul")));
    }

    @Test
    void startFails_whenAnOptionIsUnknown() throws Exception {
        assertFails("not defined: -sim-serves", startJVM(Map.of(), "-sim-serves", "3"));
    }

    @Test
    void startFails_insideAnotherSimulation() throws Exception {
        assertFails("unset FAKE_CONSUL_ENCLOSING", startJVM(Map.of("FAKE_CONSUL_ENCLOSING", "127.0.0.1:8400")));
    }
}
