// SPDX-License-Identifier: MIT

import FakeConsul

extension Subcommand {
    static let keygen: Subcommand = consul("keygen", apiOptions: .none) { _ in
        Terminal.print(Base64.standard.encode((0..<32).map { _ in .random(in: 0...255) }))
    }
}
