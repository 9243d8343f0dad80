// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct ConnectionObserverTests {
    /// Returns true if 40 requests lead to a warning.
    private func warns(
        every interval: Duration = .seconds(5),
        _ request: (Int) -> (port: Int, idle: Int)
    ) throws -> Bool {
        var observer = ConnectionObserver()
        var ports: Set<Int> = []
        let start = try TestWorld().cluster.now
        for number in 0..<40 {
            let (port, idle) = request(number)
            let isNew = ports.insert(port).inserted
            observer.record(from: "127.0.0.1:\(port)", idleCount: isNew ? idle : nil, at: start + interval * number)
        }
        return !observer.findings(of: "the program").isEmpty
    }

    @Test func leak_warns_evenIfIdleConnectionsExpire_orAreUsedTwice() throws {
        try expect(warns { ($0, min($0, 18)) })
        try expect(warns { ($0 / 2, $0 / 2) })
    }

    @Test func leak_warns_besideAConnectionThatIsReused() throws {
        try expect(warns { $0.isMultiple(of: 2) ? (0, $0 / 2) : ($0, $0 / 2) })
    }

    @Test func pool_isNoLeak_evenIfItFillsSlowly() throws {
        try expect(!warns { ($0 % 16, min($0, 15)) })
    }

    @Test func burst_isNoLeak() throws {
        try expect(!warns(every: .milliseconds(10)) { ($0, $0) })
        try expect(!warns { ($0, 50) })
    }
}
