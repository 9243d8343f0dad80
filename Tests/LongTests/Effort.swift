// SPDX-License-Identifier: MIT

import FakeConsulLibC

/// The amount of work that randomized tests do.
///
/// By default, they try the same few seeds each time, so that no commit fails for an old bug. The daily run sets
/// `FAKE_CONSUL_EFFORT` to a multiple of that, and `FAKE_CONSUL_SEED` to a different first seed each time.
enum Effort {
    private static let factor = variable("FAKE_CONSUL_EFFORT") ?? 1
    private static let firstSeed = variable("FAKE_CONSUL_SEED") ?? 1

    private static func variable(_ name: String) -> UInt64? {
        getenv(name).flatMap { UInt64(String(cString: $0)) }
    }

    /// False if more or other seeds were requested.
    static var isDefault: Bool { factor == 1 && firstSeed == 1 }

    /// Returns the number of rounds of a test, which usually has `few`.
    static func rounds(_ few: Int) -> Int {
        few * Int(factor)
    }

    /// Returns the seeds of a test, which usually has `few`.
    static func seeds(_ few: UInt64) -> Range<UInt64> {
        firstSeed..<firstSeed + few * factor
    }
}
