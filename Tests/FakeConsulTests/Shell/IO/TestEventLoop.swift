// SPDX-License-Identifier: MIT

@testable import FakeConsul

/// Creates an event loop for a test that is not about running out of descriptors.
func makeEventLoop() -> EventLoop {
    do throws(IOError) {
        return try EventLoop()
    } catch {
        preconditionFailure(error.message)
    }
}
