// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// Evaluates alerts with Prometheus' own `promtool test rules`.
///
/// promtool gets the scraped series, and tests that expect an empty result at every moment. It therefore reports every
/// result as a test failure: pending and firing alerts, and the values of expressions.
struct Promtool {
    /// The result of an expression at one moment.
    struct Sample: Equatable {
        let expression: String
        let time: Duration
        let labels: [(name: String, value: String)]
        let value: Double

        subscript(label: String) -> String? { labels.first { $0.name == label }?.value }

        static func == (a: Self, b: Self) -> Bool {
            a.expression == b.expression && a.time == b.time && a.value == b.value
                && a.labels.elementsEqual(b.labels) { $0.name == $1.name && $0.value == $1.value }
        }
    }

    /// The reason why Prometheus would not load a file.
    struct Rejection {
        fileprivate let output: String

        /// The first error, without paths and positions, which refer to a temporary file.
        var reason: String {
            let errors = output.split(separator: rulesName + ": ").dropFirst().first ?? output[...]
            let lines = errors.split(separator: "\n").filter { !$0.hasPrefix("/") }
            return lines.map { $0.drop { $0.isNumber || $0 == ":" || $0 == " " } }.joined(separator: " ")
                .replacing("line 1: ", with: "")
        }

        /// Returns true if one of the errors names a rule.
        func concerns(_ rule: RuleFile.Rule) -> Bool {
            output.contains(", \(GoQuote.quote(rule.name)): ")
        }
    }

    private static let rulesName = "rules.json"

    /// With Go's defaults, promtool spends half of its short life collecting garbage. The user's own settings win.
    private static let environment =
        Environment.all
        + ["GOGC": "1000", "GOMEMLIMIT": "256MiB"].filter { Environment[$0.key] == nil }.map { "\($0.key)=\($0.value)" }

    /// Returns nil if Prometheus would load a rule file.
    ///
    /// - Throws: `FakeConsulError` if promtool can't be run.
    static func rejection(of file: JSONValue) throws(FakeConsulError) -> Rejection? {
        let result = try run(["check", "rules", rulesName], on: [(rulesName, file.json)])
        guard result.output.contains(rulesName) else {
            throw cannotRun(
                "it exited with status \(result.status), and didn't check the rules. \(result.output.prefix(200))"
            )
        }
        return result.status == 0 ? nil : Rejection(output: result.output)
    }

    private static func run(
        _ arguments: [String],
        on files: [(name: String, content: [UInt8])]
    ) throws(FakeConsulError) -> (status: Int32, output: String) {
        do throws(IOError) {
            return try Tool.run(["promtool"] + arguments, environment: environment, on: files)
        } catch {
            throw cannotRun(error.message)
        }
    }

    private static func cannotRun(_ reason: String) -> FakeConsulError {
        FakeConsulError(
            """
            This command needs promtool to evaluate the alerts, but could not run it: \(reason)
            It comes with Prometheus: `apt-get install prometheus`, `brew install prometheus`, or
            https://prometheus.io/download/
            """
        )
    }

    /// Shortens each range of an expression by a millisecond.
    ///
    /// promtool evaluates rules at the exact times of the samples, which a running Prometheus does not. Before version
    /// 3, a range would then have a sample at both ends, so one more than in production.
    static func withOpenRanges(_ expression: String) -> String {
        let tokens = (try? PromQLToken.scan(expression)) ?? []
        var bytes = Array(expression.utf8)
        for index in tokens.indices.dropFirst().dropLast().reversed() {
            guard tokens[index - 1].isSymbol("["),
                tokens[index + 1].isSymbol("]") || tokens[index + 1].startsSubqueryStep,
                let range = tokens[index].seconds.flatMap(PromQLToken.duration(seconds:)), range > .milliseconds(1)
            else {
                continue
            }
            bytes.replaceSubrange(tokens[index].range, with: "\(range.milliseconds - 1)ms".utf8)
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    /// An expression, and the time of the test at which it is evaluated. `ALERTS` gives the alerts with their states.
    typealias Query = (expression: String, at: Duration)

    /// Evaluates the rules over the whole series, and returns the results of the queries.
    static func evaluate(
        _ queries: [Query],
        _ rules: LoadedAlertRules,
        on log: ScrapeLog,
        every interval: Duration
    ) throws(FakeConsulError) -> [Sample] {
        let file = rules.file
        let text = { (time: Duration) in JSONValue.string("\(time.milliseconds)ms") }
        // This always has a result, so output that we don't understand can't be taken for silence.
        let control: Query = ("vector(42)", .zero)
        let checks = (queries + [control]).map {
            ["expr": .string($0.expression), "eval_time": text($0.at)] as JSONValue
        }
        let test: JSONValue = [
            "rule_files": .array([.string(rulesName)]),
            "evaluation_interval": text(interval),
            "group_eval_order": .array(file.groupNames.map { .string($0) }),
            "tests": .array([
                [
                    "interval": text(log.step),
                    "input_series": log.inputSeries,
                    "promql_expr_test": .array(checks),
                ]
            ]),
        ]

        let files = [(name: rulesName, content: rules.evaluatedFile), (name: "test.json", content: test.json)]
        let result = try run(["test", "rules", "test.json"], on: files)
        let samples = try read(result.output)
        if !samples.contains(where: { $0.expression == control.expression }) {
            if let (rule, rest) = result.output.cut(at: " rule: ")?.1.cut(at: ", time: "),
                let error = rest.cut(at: "err: ")?.1
            {
                throw FakeConsulError(
                    "\(file.name): Prometheus can't evaluate the rule \(rule) in this run, so it would send no alert: "
                        + error.prefix { $0 != "\n" } + ". Fix the rule, or remove it"
                )
            }
            throw FakeConsulError("\(file.name): promtool rejected the rules:\n\(result.output)")
        }

        return samples.filter { $0.expression != control.expression }
    }

    /// Parses the results from promtool's test failures:
    ///
    ///     expr: "ALERTS", time: 1m15s,
    ///         exp: nil
    ///         got: {__name__="ALERTS", alertname="NoLeader", alertstate="firing"} 1E+00, {…} 1E+00
    static func read(_ output: String) throws(FakeConsulError) -> [Sample] {
        var samples: [Sample] = []
        var check: (expression: String, time: Duration)?
        for line in output.utf8.split(separator: UInt8(ascii: "\n")) {
            var scanner = Scanner(line)
            scanner.skipSpaces()

            if scanner.take("expr: ") {
                guard let expression = scanner.quoted(), scanner.take(", time: ") else { continue }

                let time = scanner.prefix { $0 != UInt8(ascii: ",") }
                if scanner.take(", err: ") {
                    // Without the other expressions, the report has less detail but is still correct.
                    if expression != "ALERTS" {
                        continue
                    }
                    throw FakeConsulError("\(expression): \(scanner.rest)")
                }

                check = PromQLToken.duration(time).map { (expression, $0) }
            } else if let found = check, scanner.take("got:") {
                scanner.skipSpaces()
                while let (labels, value) = scanner.sample() {
                    samples.append(
                        Sample(
                            expression: found.expression,
                            time: found.time,
                            labels: labels,
                            value: value
                        )
                    )

                    if !scanner.take(", ") {
                        break
                    }
                }

                guard scanner.isAtEnd || scanner.rest == "nil" else {
                    throw FakeConsulError("cannot parse promtool's output: \(scanner.rest.prefix(200))")
                }

                check = nil
            }
        }

        return samples
    }
}

private struct Scanner {
    private var text: Substring.UTF8View

    init(_ text: Substring.UTF8View) {
        self.text = text
    }

    var isAtEnd: Bool { text.isEmpty }
    var rest: String { String(Substring(text)) }

    mutating func skipSpaces() {
        text = text.drop { $0 == UInt8(ascii: " ") }
    }

    mutating func take(_ word: String) -> Bool {
        guard text.starts(with: word.utf8) else { return false }
        text = text.dropFirst(word.utf8.count)
        return true
    }

    mutating func prefix(while condition: (UInt8) -> Bool) -> String {
        let found = text.prefix(while: condition)
        text = text[found.endIndex...]
        return String(Substring(found))
    }

    mutating func quoted() -> String? {
        guard text.first == UInt8(ascii: "\""),
            let literal = GoQuote.literal(startOf: text)
        else {
            return nil
        }

        text = text[literal.endIndex...]
        return GoQuote.text(of: String(Substring(literal)))
    }

    /// Reads `{name="value", …} 1E+00`.
    mutating func sample() -> (labels: [(name: String, value: String)], value: Double)? {
        let start = text
        guard take("{") else { return nil }

        var labels: [(name: String, value: String)] = []
        while !take("}") {
            let name = quoted() ?? prefix { $0 != UInt8(ascii: "=") }
            guard take("="), let value = quoted() else { break }
            labels.append((name, value))
            _ = take(", ")
        }

        skipSpaces()
        if let value = Double(prefix { $0 != UInt8(ascii: ",") }) {
            return (labels, value)
        }

        text = start
        return nil
    }
}
