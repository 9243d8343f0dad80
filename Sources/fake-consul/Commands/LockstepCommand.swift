// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

extension Subcommand {
    static let lockstep: Subcommand = Subcommand("lockstep") { call in
        try call.rejectSourceArgument()
        let server = LockstepServer(try ClusterOptions(call).configuration())

        var buffer = [UInt8](repeating: 0, count: 1 << 16)
        while true {
            let count = try Sockets.uninterrupted { FakeConsulLibC.read(STDIN_FILENO, &buffer, 1 << 16) }
            guard count > 0 else { return }

            for line in server.receive(Array(buffer[..<count])) {
                Terminal.print(line)
            }
        }
    }
}
