// SPDX-License-Identifier: MIT

/// The program that runs the tests.
public struct TestProgram {
    /// The folder with the package's other products, such as the command.
    public let productsFolder: String

    public static var current: TestProgram { TestProgram(arguments: CommandLine.arguments) }

    /// On Linux, the tests are the program. On macOS, a program of the toolchain loads them from the bundle that its
    /// arguments name.
    public init(arguments: [String]) {
        let loaded: String? = arguments.drop { $0 != "--test-bundle-path" }.dropFirst().first
        let path: String = loaded ?? arguments.dropFirst().last { $0.hasSuffix(".xctest") } ?? arguments[0]
        let names: [Substring] = path.split(separator: "/", omittingEmptySubsequences: false)
        let bundle: Int = names.lastIndex { $0.hasSuffix(".xctest") } ?? names.count - 1
        productsFolder = bundle == 0 ? "." : names[..<bundle].joined(separator: "/")
    }
}
