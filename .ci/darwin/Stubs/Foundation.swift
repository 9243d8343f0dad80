// SPDX-License-Identifier: MIT

@_exported import Darwin
@_exported import Dispatch
@_exported import ObjectiveC

// MARK: Values

public struct Data: RandomAccessCollection, RangeReplaceableCollection, Hashable, Sendable {
    public init() {}
    public init(_ elements: some Sequence<UInt8>) {}
    public init(contentsOf url: URL) throws {}
    public func range(of data: Data) -> Range<Int>? {}
    public init?(base64Encoded text: String) {}
    public func base64EncodedString() -> String {}
    public var startIndex: Int {}
    public var endIndex: Int {}
    public subscript(index: Int) -> UInt8 {}
    public mutating func replaceSubrange(_ range: Range<Int>, with elements: some Collection<UInt8>) {}
    public func write(to url: URL) throws {}
}

public struct Date: Comparable, Hashable, Sendable {
    public init() {}
    public var timeIntervalSinceNow: Double {}
    public var timeIntervalSince1970: Double {}
    public func timeIntervalSince(_ date: Date) -> Double {}
    public static func < (lhs: Date, rhs: Date) -> Bool {}
    public static func + (lhs: Date, rhs: Double) -> Date {}
    public static func - (lhs: Date, rhs: Double) -> Date {}
}

public class NSDate: NSObject {
    public var timeIntervalSince1970: Double {}
}

public struct POSIXError: Error {
    public enum Code: Sendable {
        case ENOENT, EIO
    }

    public init(_ code: Code) {}
}

public struct UUID: Hashable, Sendable {
    public init() {}
    public var uuidString: String {}
}

public struct URL: Hashable, Sendable {
    public init?(string: String) {}
    public init?(string: String, relativeTo base: URL?) {}
    public init(fileURLWithPath path: String) {}
    public init(filePath: String) {}
    public var absoluteString: String {}
    public var lastPathComponent: String {}
    public var path: String {}
    public var standardized: URL {}
    public func appending(path: some StringProtocol) -> URL {}
    public func appendingPathComponent(_ component: String) -> URL {}
    public func deletingLastPathComponent() -> URL {}
    public mutating func deleteLastPathComponent() {}
}

public struct URLRequest: Sendable {
    public init(url: URL, timeoutInterval: Double = 60) {}
    public var httpBody: Data?
    public var httpMethod: String?
    public mutating func setValue(_ value: String?, forHTTPHeaderField field: String) {}
}

public class URLResponse: NSObject, @unchecked Sendable {}

public class HTTPURLResponse: URLResponse, @unchecked Sendable {
    public var statusCode: Int {}
    public func value(forHTTPHeaderField field: String) -> String? {}
}

public class URLSession: NSObject, @unchecked Sendable {
    public class var shared: URLSession {}
    public func data(for request: URLRequest) async throws -> (Data, URLResponse) {}
    public func data(from url: URL) async throws -> (Data, URLResponse) {}
}

public class NSNumber: NSObject {
    public var intValue: Int {}
}

open class JSONDecoder: @unchecked Sendable {
    public init() {}
    open func decode<Value: Decodable>(_ type: Value.Type, from data: Data) throws -> Value {}
}

open class JSONEncoder: @unchecked Sendable {
    public struct OutputFormatting: OptionSet, Sendable {
        public let rawValue: UInt
        public init(rawValue: UInt) {}
        public static var sortedKeys: OutputFormatting {}
        public static var withoutEscapingSlashes: OutputFormatting {}
    }

    open var outputFormatting: OutputFormatting
    public init() {}
    open func encode(_ value: some Encodable) throws -> Data {}
}

public class JSONSerialization: NSObject {
    public struct WritingOptions: OptionSet, Sendable {
        public let rawValue: UInt
        public init(rawValue: UInt) {}
        public static var sortedKeys: WritingOptions {}
        public static var withoutEscapingSlashes: WritingOptions {}
    }

    public class func isValidJSONObject(_ object: Any) -> Bool {}
    public class func data(withJSONObject object: Any, options: WritingOptions = []) throws -> Data {}
}

public protocol LocalizedError: Error {
    var errorDescription: String? { get }
}

extension Error {
    public var localizedDescription: String {}
}

// MARK: Text

extension String {
    public struct Encoding: Sendable {
        public static var utf8: Encoding {}
    }

    public init(contentsOf url: URL, encoding: Encoding) throws {}
    public init(contentsOfFile path: String, encoding: Encoding) throws {}
}

extension StringProtocol {
    public func trimmingCharacters(in set: CharacterSet) -> String {}
    public func components(separatedBy separator: some StringProtocol) -> [String] {}
    public func contains(_ other: some StringProtocol) -> Bool {}
    public func range(of text: some StringProtocol, range: Range<Index>? = nil) -> Range<Index>? {}
    public func replacingOccurrences(of target: some StringProtocol, with text: some StringProtocol) -> String {}
    public func write(to url: URL, atomically: Bool, encoding: String.Encoding) throws {}
    public func write(toFile path: some StringProtocol, atomically: Bool, encoding: String.Encoding) throws {}
}

public struct CharacterSet: ExpressibleByArrayLiteral, Sendable {
    public init(arrayLiteral elements: Unicode.Scalar...) {}
}

public class NSCondition: NSObject, @unchecked Sendable {
    public func withLock<Value>(_ body: () throws -> Value) rethrows -> Value {}
    @available(*, noasync) public func wait(until limit: Date) -> Bool {}
}

public struct NSRange: Sendable {
    public init<Text: StringProtocol>(_ region: some RangeExpression<Text.Index>, in text: Text) {}
}

extension Range where Bound == String.Index {
    public init?(_ range: NSRange, in text: String) {}
}

public class NSTextCheckingResult: NSObject {
    public var range: NSRange {}
    public var numberOfRanges: Int {}
    public func range(at index: Int) -> NSRange {}
}

public class NSRegularExpression: NSObject, @unchecked Sendable {
    public init(pattern: String) throws {}
    public func firstMatch(in text: String, range: NSRange) -> NSTextCheckingResult? {}
}

// MARK: Files

public struct FileAttributeKey: Hashable, Sendable {
    public static var posixPermissions: FileAttributeKey {}
}

public class FileManager: NSObject {
    public class DirectoryEnumerator: NSObject, Sequence {
        public func makeIterator() -> AnyIterator<Any> {}
    }

    public class var `default`: FileManager {}
    public var temporaryDirectory: URL {}
    public func attributesOfItem(atPath path: String) throws -> [FileAttributeKey: Any] {}
    public func contents(atPath path: String) -> Data? {}
    public func contentsOfDirectory(atPath path: String) throws -> [String] {}
    public func createDirectory(at url: URL, withIntermediateDirectories: Bool) throws {}
    public func createDirectory(atPath path: String, withIntermediateDirectories: Bool) throws {}
    @discardableResult public func createFile(atPath path: String, contents: Data?) -> Bool {}
    public func createSymbolicLink(atPath path: String, withDestinationPath: String) throws {}
    public func enumerator(atPath path: String) -> DirectoryEnumerator? {}
    public func fileExists(atPath path: String) -> Bool {}
    public func isExecutableFile(atPath path: String) -> Bool {}
    public func removeItem(at url: URL) throws {}
    public func removeItem(atPath path: String) throws {}
    public func copyItem(atPath source: String, toPath destination: String) throws {}
    public func subpaths(atPath path: String) -> [String]? {}
}

public class FileHandle: NSObject, @unchecked Sendable {
    public class var nullDevice: FileHandle {}
    public init?(forWritingAtPath path: String) {}
    public func close() throws {}
    public func readDataToEndOfFile() -> Data {}
    public func seek(toOffset offset: UInt64) throws {}
    public func truncate(atOffset offset: UInt64) throws {}
    public func write(_ data: Data) {}
    public func write(contentsOf data: Data) throws {}
}

public class Bundle: NSObject, @unchecked Sendable {
    public class var main: Bundle {}
    public var bundlePath: String {}
    public var bundleURL: URL {}
}

// MARK: Processes and threads

public class Pipe: NSObject, @unchecked Sendable {
    public var fileHandleForReading: FileHandle {}
    public var fileHandleForWriting: FileHandle {}
}

public class Process: NSObject, @unchecked Sendable {
    public var arguments: [String]?
    public var currentDirectoryURL: URL?
    public var environment: [String: String]?
    public var executableURL: URL?
    public var standardError: Any?
    public var standardInput: Any?
    public var standardOutput: Any?
    public var terminationHandler: (@Sendable (Process) -> Void)?
    public var isRunning: Bool {}
    public var processIdentifier: Int32 {}
    public var terminationStatus: Int32 {}
    public func run() throws {}
    public func terminate() {}
    public func waitUntilExit() {}
}

public class ProcessInfo: NSObject, @unchecked Sendable {
    public class var processInfo: ProcessInfo {}
    public var environment: [String: String] {}
}

public class Thread: NSObject {
    @available(*, noasync) public class var isMainThread: Bool {}
    public class func detachNewThread(_ block: @escaping @Sendable () -> Void) {}
}

public class RunLoop: NSObject {
    public struct Mode: Sendable {
        public static var `default`: Mode {}
    }

    @available(*, noasync) public class var current: RunLoop {}
    @available(*, noasync) public func run(mode: Mode, before date: Date) -> Bool {}
}

// MARK: Names that the tests don't use, but that could collide with ours

public class Operation: NSObject {}
public class Port: NSObject {}
public class Progress: NSObject {}
public class Scanner: NSObject {}
public class Stream: NSObject {}
public class Timer: NSObject {}
public class Host: NSObject {}
public class Unit: NSObject {}
public struct Calendar {}
public struct Decimal {}
public struct Expression<each Input, Output> {}
public struct Locale {}
public struct Measurement<UnitType> {}
public struct Notification {}
public struct Predicate<each Input> {}
