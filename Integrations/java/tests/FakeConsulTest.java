// SPDX-License-Identifier: MIT
package tests;

import static org.junit.jupiter.api.Assertions.*;

import fakeconsul.FakeConsul;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.*;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.function.Executable;

class FakeConsulTest {
    static final String CRASH_AGENT = "{\"kind\":\"crash\",\"selector\":\"c1\"}";

    @RegisterExtension
    static final FakeConsul consul = FakeConsul.shared();

    final Client client = new Client(consul.address);

    static void assertFails(String message, Executable call) {
        var error = assertThrows(IllegalStateException.class, call);
        assertTrue(error.getMessage().contains(message), error.getMessage());
    }

    @Test
    void heal_endsAFault_andPutWorksMeanwhile() {
        consul.inject(CRASH_AGENT);
        assertThrows(CompletionException.class, () -> client.get("status/leader"));
        consul.put("outage", "written");

        consul.heal();
        assertEquals("written", client.get("kv/outage?raw"));
    }

    /** With parallel execution, the repetitions also show that no test gets another one's faults. */
    @RepeatedTest(3)
    void testBeginsWithAHealthyCluster_whateverTheLastOneLeft() {
        assertEquals("[]", consul.sim("GET", "/faults", "").strip());
        assertTrue(consul.sim("GET", "/clock", "").contains("running"));
        assertEquals(200, client.send("GET", "catalog/nodes?consistent", "").join().statusCode());

        consul.sim("PUT", "/clock", "{\"mode\":\"paused\"}");
        consul.inject(CRASH_AGENT);
        Thread.currentThread().interrupt();
    }

    @Test
    void heal_restoresTheQuorum_andPutWaitsForAnElection() {
        consul.inject("{\"kind\":\"crash\",\"selector\":\"follower\"}");
        consul.sim("POST", "/clock/advance", "{\"by\":\"1m\"}"); // Autopilot removes that server.
        consul.heal();

        consul.inject("{\"kind\":\"crash\",\"selector\":\"leader\"}");
        consul.sim("PUT", "/clock", "{\"rate\":10}");
        consul.put("election", "over");

        consul.heal();
        assertEquals("over", client.get("kv/election?raw"));
    }

    @Test
    void inject_addsAWireRule() {
        consul.put("wire", "blue");
        consul.inject("""
            {"kind": "wire", "rule": {"action": {"respond": {"status": 500, "body": "boom"}}, "count": 1}}""");
        assertEquals("boom", client.get("kv/wire?raw"));
        assertEquals("blue", client.get("kv/wire?raw"));

        consul.inject("""
            {"kind": "wire", "rule": {"actions": [{"delay": {"fixed": "100ms"}}, "reset"]}, "for": "2m"}""");
        long start = System.nanoTime();
        assertThrows(CompletionException.class, () -> client.get("kv/wire?raw"));
        assertTrue(System.nanoTime() - start > 50_000_000);
        consul.sim("POST", "/clock/advance", "{\"by\":\"2m\"}");
        assertEquals("blue", client.get("kv/wire?raw"));
    }

    @Test
    void put_keepsSpecialCharacters() {
        consul.put("odd/a b+c?d#e%f,\u00e4", "\"\u20ac\"\n");
        assertEquals("\"\u20ac\"\n", client.get("kv/odd/a%20b%2Bc%3Fd%23e%25f,%C3%A4?raw"));
    }

    @Test
    void put_fails_whenConsulRejectsTheKey() {
        assertFails("Missing key name", () -> consul.put("", "value"));
    }

    @Test
    void inject_fails_whenTheFaultIsRejected() {
        assertFails("s9", () -> consul.inject("{\"kind\":\"crash\",\"selector\":\"s9\"}"));
    }

    @Test
    void shared_fails_whenTheOptionsDiffer() {
        assertFails("Pass the same options", () -> FakeConsul.shared("-sim-servers", "5"));
    }
}
