// SPDX-License-Identifier: MIT
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.IOException;
import org.junit.jupiter.api.Test;

class FakeConsulTest {
    @Test
    void testsFailIfTheSimulationHasDied() throws Exception {
        var others = ProcessHandle.current().children().toList();
        var consul = new FakeConsul();
        consul.beforeAll(null);
        var process = ProcessHandle.current().children().filter(child -> !others.contains(child)).findAny().get();
        process.destroyForcibly();
        process.onExit().get();
        assertThrows(IOException.class, () -> consul.afterAll(null));
    }
}
