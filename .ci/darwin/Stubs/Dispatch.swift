// SPDX-License-Identifier: MIT

@_exported import Darwin
@_exported import ObjectiveC

public struct DispatchQoS: Sendable {
    public static var unspecified: DispatchQoS {}
    public static var userInitiated: DispatchQoS {}
}

public final class DispatchSpecificKey<T>: @unchecked Sendable {
    public init() {}
}

public class DispatchQueue: @unchecked Sendable {
    public class var main: DispatchQueue {}
    public class func getSpecific<T>(key: DispatchSpecificKey<T>) -> T? {}
    public func setSpecific<T>(key: DispatchSpecificKey<T>, value: T?) {}
    public init(label: String, qos: DispatchQoS = .unspecified) {}
    public func async(execute work: @escaping @Sendable () -> Void) {}
}

public enum DispatchTimeInterval: Sendable {
    case seconds(Int)
    case milliseconds(Int)
}

public struct DispatchTime: Comparable, Sendable {
    public static func < (a: DispatchTime, b: DispatchTime) -> Bool {}
    public static func now() -> DispatchTime {}
    public static func + (time: DispatchTime, interval: DispatchTimeInterval) -> DispatchTime {}
}

public enum DispatchTimeoutResult: Sendable {
    case success, timedOut
}

public class DispatchSemaphore: @unchecked Sendable {
    public init(value: Int) {}
    @discardableResult public func signal() -> Int {}
    @available(*, noasync) public func wait() {}
    @available(*, noasync) public func wait(timeout: DispatchTime) -> DispatchTimeoutResult {}
}

public protocol DispatchSourceWrite {}

extension DispatchSourceWrite {
    public func setEventHandler(handler: (() -> Void)?) {}
    public func setCancelHandler(handler: (() -> Void)?) {}
    public func activate() {}
    public func cancel() {}
}

public class DispatchSource {
    public class func makeWriteSource(fileDescriptor: Int32, queue: DispatchQueue? = nil) -> any DispatchSourceWrite {}
}
