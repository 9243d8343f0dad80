// SPDX-License-Identifier: MIT

import FakeConsul

extension ScenarioLibrary {
    package static let library = ScenarioLibrary {
        Scenario.names.compactMap { name in (try? Scenario(named: name)).map { (name, $0.summary) } }
    } play: { name, seed in
        try Scenario(named: name).run(seed: seed).json
    }
}
