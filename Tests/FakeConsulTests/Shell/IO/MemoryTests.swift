// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct MemoryTests {
    @Test func groupLimit_isTheLowestOfAllParents() {
        let files = [
            "/proc/self/cgroup": "0::/pods/a\n",
            "/sys/fs/cgroup/pods/a/memory.max": "max\n",
            "/sys/fs/cgroup/pods/memory.max": "5000\n",
            "/sys/fs/cgroup/memory.max": "9000\n",
        ]
        expectEqual(Memory.cgroupLimit { files[$0] }, 5_000)
    }

    /// A container sees its own group at the root.
    @Test func groupLimit_isFoundInVersion1() {
        let files = [
            "/proc/self/cgroup": "5:cpu:/\n4:memory:/docker/a\n",
            "/sys/fs/cgroup/memory/memory.limit_in_bytes": "700\n",
        ]
        expectEqual(Memory.cgroupLimit { files[$0] }, 700)
    }

    @Test func groupLimit_isEndless_withoutGroups() {
        expectEqual(Memory.cgroupLimit { _ in nil }, .max)
    }
}
