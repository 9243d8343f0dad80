// SPDX-License-Identifier: MIT

import Foundation

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

/// The measurements of real clusters (`fixtures/facts`).
enum MeasurementsFile {
    static func read(_ name: String) -> JSONValue {
        let path = SourceFile.root + "/fixtures/facts/" + name
        guard let data = FileManager.default.contents(atPath: path),
            let json = try? JSONParser.parse([UInt8](data))
        else {
            preconditionFailure("\(path) is no JSON")
        }

        return json
    }
}
