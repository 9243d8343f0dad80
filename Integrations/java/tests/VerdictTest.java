// SPDX-License-Identifier: MIT
package tests;

import static fakeconsul.FakeConsul.FaultOption.ALLOW_INCONCLUSIVE;
import static org.junit.jupiter.api.Assertions.*;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectMethod;

import fakeconsul.FakeConsul;
import java.io.*;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.*;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.platform.launcher.core.*;
import org.junit.platform.launcher.listeners.*;

/** Runs a user's tests with JUnit, and checks their results. */
class VerdictTest {
    static final String MISSPELLED_RULE = """
        {"kind": "wire", "rule": {"match": {"path": "/v1/kvv/*"}, "action": "reset"}}""";

    /** JUnit doesn't find this class by itself, because its name doesn't end in "Test". */
    static class Subjects {
        @RegisterExtension
        static final FakeConsul consul = FakeConsul.shared().put("verdict", "blue");

        final Client client = new Client(consul.address);

        @Test
        void readsWithoutAFault() {
            assertEquals("blue", client.get("kv/verdict?raw"));
        }

        @Test
        void misspellsAPath() {
            consul.inject(MISSPELLED_RULE);
            readsWithoutAFault();
        }

        @Test
        void healsBeforeItsRequest() {
            consul.inject("{\"kind\": \"wire\", \"rule\": {\"action\": \"reset\"}}");
            consul.heal();
            readsWithoutAFault();
        }

        @Test
        void allowsAFaultWithoutEffect() {
            consul.inject(MISSPELLED_RULE, ALLOW_INCONCLUSIVE);
            readsWithoutAFault();
        }

        @Test
        void isSkipped() {
            consul.inject(MISSPELLED_RULE);
            Assumptions.assumeTrue(false);
        }

        @Test
        void neverSeesTheSymptom() {
            consul.inject("{\"kind\": \"fail\", \"name\": \"no-leader\"}");
            assertEquals(200, client.send("GET", "agent/services", "").join().statusCode());
        }

        @Test
        void sendsABadRequest() {
            consul.inject(MISSPELLED_RULE);
            assertEquals(200, client.send("GET", "kv/verdict?wait=soon", "").join().statusCode());
        }

        @Test
        void holdsAWrite() throws Exception {
            String state = consul.inject("{\"kind\": \"wire\", \"rule\": {\"action\": \"hold\", \"count\": 1}}");
            String fault = "/faults/" + state.replaceAll("(?s).*\"id\": \"(\\w+)\".*", "$1");
            var write = client.send("PUT", "kv/contested?cas=0", "client");
            while (!consul.sim("GET", fault, "").contains("\"held\": 1")) {
                assertFalse(write.isDone());
                TimeUnit.MILLISECONDS.sleep(20);
            }

            consul.put("contested", "rival");
            consul.sim("DELETE", fault, "");
            assertEquals("false", write.join().body().strip());
        }
    }

    static TestExecutionSummary run(String subject) {
        var request = LauncherDiscoveryRequestBuilder.request().selectors(selectMethod(Subjects.class, subject));
        var listener = new SummaryGeneratingListener();
        LauncherFactory.create().execute(request.build(), listener);
        return listener.getSummary();
    }

    static void assertPasses(String subject) {
        var summary = run(subject);
        summary.getFailures().forEach(failure -> fail(failure.getException()));
        assertEquals(1, summary.getTestsSucceededCount());
    }

    /** Returns the failure as test runners print it. */
    static String assertFails(String subject, String... parts) {
        var failures = run(subject).getFailures();
        assertEquals(1, failures.size());

        var output = new StringWriter();
        failures.get(0).getException().printStackTrace(new PrintWriter(output));
        for (String part : parts) {
            assertTrue(output.toString().contains(part), "\"" + part + "\" is missing from " + output);
        }
        return output.toString();
    }

    @Test
    void faultWithoutEffect_failsOnlyItsOwnTest() {
        assertFails("misspellsAPath", "INCONCLUSIVE", "/v1/kvv/*", "ALLOW_INCONCLUSIVE", "GET /v1/kv/verdict");
        assertPasses("readsWithoutAFault");
    }

    @Test
    void faultWithoutEffect_failsTheTest_whenTheTestHasHealedIt() {
        assertFails("healsBeforeItsRequest", "INCONCLUSIVE");
    }

    @Test
    void faultWithoutEffect_passes_whenItIsAllowed() {
        assertPasses("allowsAFaultWithoutEffect");
    }

    @Test
    void skippedTest_staysSkipped() {
        assertEquals(1, run("isSkipped").getTestsAbortedCount());
        assertPasses("readsWithoutAFault");
    }

    @Test
    void namedFailure_isInconclusive_whenNoClientSawItsSymptom() {
        assertFails("neverSeesTheSymptom", "INCONCLUSIVE", "no-leader");
    }

    @Test
    void failure_showsTheSeedAndConsulsReason() {
        String output = assertFails("sendsABadRequest", "expected: <200>", "-sim-seed=", "Invalid wait time");
        assertFalse(output.contains("INCONCLUSIVE"), output);
    }

    @Test
    void heldWrite_comesAfterTheRivalsWrite() {
        assertPasses("holdsAWrite");
    }
}
