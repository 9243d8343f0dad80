// SPDX-License-Identifier: MIT

/// The build information that the official binary of a release reports.
struct ConsulBuild: Sendable {
    private let release: ConsulRelease
    let revision: String
    /// The build date in RFC 3339 format.
    let date: String
    /// The version of Go.
    let compiler: String
    /// The supported versions of Envoy.
    let envoys: [String]

    private init(_ line: String) {
        let words = line.split(separator: " ").map(String.init)
        release = ConsulRelease(words[0])!
        revision = words[1]
        date = words[2]
        compiler = words[3]
        envoys = Array(words[4...])
    }

    private static let known = [
        "1.16.4 2b5841d3 2023-12-05T00:00:00Z go1.20.12 1.26.6 1.25.11 1.24.12 1.23.12",
        "1.17.0 4e3f428b 2023-11-03T14:56:56Z go1.20.10 1.27.2 1.26.6 1.25.11 1.24.12",
        "1.18.0 349cec17 2024-02-26T22:05:50Z go1.21.7 1.28.1 1.27.3 1.26.7 1.25.11",
        "1.19.0 bf0166d8 2024-06-12T13:59:10Z go1.22.4 1.29.4 1.28.3 1.27.5 1.26.8",
        "1.20.0 cddc6181 2024-10-14T20:52:01Z go1.22.7 1.31.0 1.30.4 1.29.7 1.28.5",
        "1.21.0 4e96098f 2025-05-06T11:58:51Z go1.23.7 1.33.0 1.32.3 1.31.5 1.30.9 1.29.12 1.28.7",
        "1.22.0 7926532a 2025-10-27T07:52:41Z go1.25.3 1.35.3 1.34.7 1.33.9 1.32.12",
        "2.0.0 76d0d632 2026-05-22T00:00:00Z go1.26.3 1.37.2 1.36.6 1.35.10 1.34.14",
    ].map(ConsulBuild.init)

    /// Returns the build of a release, or the latest one before it that is known.
    fileprivate static func of(_ release: ConsulRelease) -> ConsulBuild {
        known.last { $0.release <= release } ?? known[0]
    }
}

extension ConsulRelease {
    var build: ConsulBuild { .of(self) }

    /// The output of `consul version`, without the final newline.
    package var versionText: String {
        "Consul v\(self)\nRevision \(build.revision), simulated by fake-consul \(ProjectVersion.number)\n"
            + "Build Date \(build.date)\n"
            + "Protocol 2 spoken by default, understands 2 to 3 (agent will automatically use protocol >2 when speaking to "
            + "compatible agents)\n"
    }

    /// The output of `consul version -format=json`.
    package var versionJSON: String {
        """
        {
           "Version": "\(self)",
           "Revision": "\(build.revision)",
           "Prerelease": "",
           "BuildDate": "\(build.date)",
           "RPC": {
              "Default": 2,
              "Min": 2,
              "Max": 3
           }
        }
        """
    }
}
