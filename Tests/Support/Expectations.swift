// SPDX-License-Identifier: MIT

import FakeConsulLibC
import Testing

// Functions in place of the macros `#expect` and `#require`, which made the tests' build take twice as long. They
// report failures through the macros, so that a failure shows the values and the line.

/// Records a failure unless the condition holds.
public func expect(
    _ condition: Bool,
    _ comment: @autoclosure () -> String = "",
    in file: StaticString = #filePath,
    at line: Int = #line
) {
    if condition {
        return
    }
    let comment = comment()
    let message = comment.isEmpty ? sourceLine(file, line) : comment
    #expect(condition, "\(message)", sourceLocation: SourceLocation(file, line))
}

/// Records a failure unless the values are equal.
public func expectEqual<Value: Equatable>(
    _ actual: Value,
    _ expected: Value,
    _ comment: @autoclosure () -> String = "",
    in file: StaticString = #filePath,
    at line: Int = #line
) {
    if actual != expected {
        #expect(actual == expected, "\(comment())", sourceLocation: SourceLocation(file, line))
    }
}

/// Records a failure if the values are equal.
public func expectNotEqual<Value: Equatable>(
    _ actual: Value,
    _ unexpected: Value,
    _ comment: @autoclosure () -> String = "",
    in file: StaticString = #filePath,
    at line: Int = #line
) {
    if actual == unexpected {
        recordFailure("both values are \(String(reflecting: actual))", comment(), file, line)
    }
}

/// Records a failure unless the value is nil.
public func expectNil<Value>(
    _ value: Value?,
    _ comment: @autoclosure () -> String = "",
    in file: StaticString = #filePath,
    at line: Int = #line
) {
    if let value {
        recordFailure("\(String(reflecting: value)) is not nil", comment(), file, line)
    }
}

/// Records a failure unless the value is less than the limit.
public func expectLessThan<Value: Comparable>(
    _ value: Value,
    _ limit: Value,
    _ comment: @autoclosure () -> String = "",
    in file: StaticString = #filePath,
    at line: Int = #line
) {
    if !(value < limit) {
        recordFailure("\(value) is not less than \(limit)", comment(), file, line)
    }
}

/// Records a failure unless the value is at most the limit.
public func expectAtMost<Value: Comparable>(
    _ value: Value,
    _ limit: Value,
    _ comment: @autoclosure () -> String = "",
    in file: StaticString = #filePath,
    at line: Int = #line
) {
    if !(value <= limit) {
        recordFailure("\(value) is not at most \(limit)", comment(), file, line)
    }
}

/// Records a failure unless the value is greater than the limit.
public func expectGreaterThan<Value: Comparable>(
    _ value: Value,
    _ limit: Value,
    _ comment: @autoclosure () -> String = "",
    in file: StaticString = #filePath,
    at line: Int = #line
) {
    if !(value > limit) {
        recordFailure("\(value) is not greater than \(limit)", comment(), file, line)
    }
}

/// Records a failure unless the value is at least the limit.
public func expectAtLeast<Value: Comparable>(
    _ value: Value,
    _ limit: Value,
    _ comment: @autoclosure () -> String = "",
    in file: StaticString = #filePath,
    at line: Int = #line
) {
    if !(value >= limit) {
        recordFailure("\(value) is not at least \(limit)", comment(), file, line)
    }
}

/// Records a failure unless the value is in the range.
public func expect<Range: RangeExpression>(
    _ value: Range.Bound,
    isIn range: Range,
    _ comment: @autoclosure () -> String = "",
    in file: StaticString = #filePath,
    at line: Int = #line
) {
    if !range.contains(value) {
        recordFailure("\(value) is not in \(range)", comment(), file, line)
    }
}

/// Records a failure unless the text starts with the prefix.
public func expect(
    _ text: some StringProtocol,
    hasPrefix prefix: some StringProtocol,
    _ comment: @autoclosure () -> String = "",
    in file: StaticString = #filePath,
    at line: Int = #line
) {
    if !text.hasPrefix(prefix) {
        recordFailure(
            "\(String(reflecting: text)) does not start with \(String(reflecting: prefix))",
            comment(),
            file,
            line
        )
    }
}

/// Records a failure unless the text ends with the suffix.
public func expect(
    _ text: some StringProtocol,
    hasSuffix suffix: some StringProtocol,
    _ comment: @autoclosure () -> String = "",
    in file: StaticString = #filePath,
    at line: Int = #line
) {
    if !text.hasSuffix(suffix) {
        recordFailure(
            "\(String(reflecting: text)) does not end with \(String(reflecting: suffix))",
            comment(),
            file,
            line
        )
    }
}

/// Records a failure unless the text contains the substring.
public func expect(
    _ text: some StringProtocol,
    contains substring: String,
    _ comment: @autoclosure () -> String = "",
    in file: StaticString = #filePath,
    at line: Int = #line
) {
    if text.firstRange(of: substring) == nil {
        recordFailure(
            "\(String(reflecting: text)) does not contain \(String(reflecting: substring))",
            comment(),
            file,
            line
        )
    }
}

/// Records a failure unless the collection contains the element.
public func expect<Element: StringProtocol>(
    _ elements: some Collection<Element>,
    contains element: String,
    _ comment: @autoclosure () -> String = "",
    in file: StaticString = #filePath,
    at line: Int = #line
) {
    if !elements.contains(where: { $0 == element }) {
        recordFailure(
            "\(Array(elements)) does not contain \(String(reflecting: element))",
            comment(),
            file,
            line
        )
    }
}

/// Returns the value. Records a failure and throws an error if it is nil.
@discardableResult
public func require<Value>(
    _ value: Value?,
    _ comment: @autoclosure () -> String = "",
    in file: StaticString = #filePath,
    at line: Int = #line
) throws -> Value {
    if let value {
        return value
    }
    return try #require(value, "\(comment())", sourceLocation: SourceLocation(file, line))
}

private func recordFailure(_ description: String, _ comment: String, _ file: StaticString, _ line: Int) {
    let message = comment.isEmpty ? description : "\(description): \(comment)"
    Issue.record("\(message)", sourceLocation: SourceLocation(file, line))
}

/// Returns the source line of an expectation, which shows what was expected.
private func sourceLine(_ path: StaticString, _ line: Int) -> String {
    guard let file = fopen("\(path)", "r") else { return "" }
    defer { fclose(file) }
    var text: UnsafeMutablePointer<CChar>?
    var size = 0
    defer { free(text) }

    for _ in 0..<line where getline(&text, &size, file) < 0 {
        return ""
    }

    return text.map { String(String(cString: $0).drop { $0 == " " }.prefix { $0 != "\n" }) } ?? ""
}

extension SourceLocation {
    fileprivate init(_ file: StaticString, _ line: Int) {
        let path = "\(file)"
        let name = path.split(separator: "/").suffix(2).joined(separator: "/")
        self.init(fileID: name, filePath: path, line: line, column: 1)
    }
}
