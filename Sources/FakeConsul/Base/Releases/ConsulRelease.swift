// SPDX-License-Identifier: MIT

/// A release of Consul. A simulated agent behaves like the release in its configuration.
///
/// Consul's responses were recorded from 1.16.4, 1.22.0 and 2.0.0. The behavior of other releases is derived from
/// changelogs and Consul's source: see
/// `docs/reference/versions.md`.
public struct ConsulRelease: Sendable, Hashable, Comparable, LosslessStringConvertible {
    private let number: Number
    /// The raw values of the changes that the release has.
    private let changeSet: BitSet

    /// Consul 1.16.4.
    public static let v1_16 = ConsulRelease(Number(1, 16, 4))
    /// Consul 1.20.0.
    public static let v1_20 = ConsulRelease(Number(1, 20, 0))
    /// Consul 1.22.0, the default.
    public static let v1_22 = ConsulRelease(Number(1, 22, 0))
    /// Consul 2.0.0.
    public static let v2_0 = ConsulRelease(Number(2, 0, 0))
    /// Consul 2.1.0.
    public static let v2_1 = ConsulRelease(Number(2, 1, 0))

    /// The release that agents use unless their configuration specifies one.
    package static let defaultRelease = v1_22

    /// The release whose fields are used for stored data, regardless of the agent's own release.
    package static let newest = v2_1

    /// The supported minor releases, each with its default patch release.
    private static let minors = [
        Number(1, 16, 4),
        Number(1, 17, 0),
        Number(1, 18, 0),
        Number(1, 19, 0),
        Number(1, 20, 0),
        Number(1, 21, 0),
        Number(1, 22, 0),
        Number(2, 0, 0),
        Number(2, 1, 0),
    ]

    /// The environment variable that selects the release for agents and commands.
    package static let environmentVariable = "CONSUL_SIM_CONSUL_VERSION"

    /// The supported minor releases, such as `1.22`.
    package static let minorNames: [String] = minors.map { "\($0.major).\($0.minor)" }

    /// A description of the accepted versions, for error messages.
    package static let expectedFormat =
        "one of \(minorNames.joined(separator: ", ")), or a patch release such as 1.22.0"

    /// Parses `1.22` or `1.22.0`. Returns nil for an unknown minor release.
    public init?(_ text: String) {
        let parts = text.split(separator: ".", omittingEmptySubsequences: false).map { UInt8($0) }
        guard (2...3).contains(parts.count),
            let major = parts[0],
            let minor = parts[1],
            let defaultRelease = Self.minors.first(where: { ($0.major, $0.minor) == (major, minor) })
        else {
            return nil
        }

        if parts.count == 2 {
            self.init(defaultRelease)
        } else if let patch = parts[2] {
            self.init(Number(major, minor, patch))
        } else {
            return nil
        }
    }

    /// Returns the supported release that is closest to a version such as `1.9.3`, or nil if that is not a version.
    init?(closestTo text: String) {
        if let release = ConsulRelease(text) {
            self = release
            return
        }

        let parts = text.split(separator: ".", omittingEmptySubsequences: false).map { UInt8($0) }
        guard parts.count == 3, let major = parts[0], let minor = parts[1], parts[2] != nil else { return nil }
        self.init(Self.minors.last { $0 < Number(major, minor, 0) } ?? Self.minors[0])
    }

    private init(_ number: Number) {
        self.number = number
        changeSet = BitSet(Change.allCases.filter { $0.span.contains(number) }.map(\.rawValue))
    }

    /// The full version number, such as `1.22.0`.
    public var description: String { number.description }

    @inline(__always) package func has(_ change: Change) -> Bool {
        changeSet.contains(change.rawValue)
    }

    /// Returns true if this release has the change. Nil means a feature that all releases have.
    func has(since change: Change?) -> Bool {
        guard let change else { return true }
        return has(change)
    }

    /// Returns true if the first release has a lower version number than the second.
    public static func < (a: Self, b: Self) -> Bool {
        a.number < b.number
    }

    package struct Number: Sendable, Hashable, Comparable, CustomStringConvertible {
        let major: UInt8
        let minor: UInt8
        let patch: UInt8

        init(_ major: UInt8, _ minor: UInt8, _ patch: UInt8) {
            self.major = major
            self.minor = minor
            self.patch = patch
        }

        init(_ text: Substring) {
            let parts = text.split(separator: ".").compactMap { UInt8($0) }
            precondition(parts.count == 3, "\(text) is not a version")
            self.init(parts[0], parts[1], parts[2])
        }

        package var description: String { "\(major).\(minor).\(patch)" }

        package static func < (a: Self, b: Self) -> Bool {
            guard a.major == b.major else { return a.major < b.major }
            guard a.minor == b.minor else { return a.minor < b.minor }
            return a.patch < b.patch
        }
    }
}
