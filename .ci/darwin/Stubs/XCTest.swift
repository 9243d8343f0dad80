// SPDX-License-Identifier: MIT

@_exported import Foundation

open class XCTest: NSObject {
    open var name: String {}
}

open class XCTestCase: XCTest {
    public func addTeardownBlock(_ block: @escaping @Sendable () async throws -> Void) {}
}

public class XCTSourceCodeLocation: NSObject {
    public var fileURL: URL {}
    public var lineNumber: Int {}
}

public class XCTSourceCodeContext: NSObject {
    public var location: XCTSourceCodeLocation? {}
}

public struct XCTIssue {
    public var compactDescription: String
    public var sourceCodeContext: XCTSourceCodeContext
}

/// Its methods are optional.
public protocol XCTestObservation: NSObjectProtocol {}

public class XCTestObservationCenter: NSObject {
    public class var shared: XCTestObservationCenter {}
    public func addTestObserver(_ observer: any XCTestObservation) {}
}

public func XCTAssertFalse(_ condition: @autoclosure () throws -> Bool) {}
public func XCTAssertEqual<Value: Equatable>(_ a: @autoclosure () throws -> Value, _ b: @autoclosure () throws -> Value)
{}
public func XCTAssertEqual<Value: FloatingPoint>(
    _ a: @autoclosure () throws -> Value,
    _ b: @autoclosure () throws -> Value,
    accuracy: Value
) {}
public func XCTAssertTrue(_ condition: @autoclosure () throws -> Bool, _ message: @autoclosure () -> String = "") {}
public func XCTAssertThrowsError<Value>(
    _ expression: @autoclosure () throws -> Value,
    _ errorHandler: (any Error) -> Void = { _ in }
) {}
public func XCTSkipUnless(_ condition: @autoclosure () throws -> Bool) throws {}
