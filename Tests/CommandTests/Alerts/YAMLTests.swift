// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import Scenarios
@testable import fake_consul

struct YAMLTests {
    @Test(arguments: [
        ("", "null"),
        ("a", #""a""#),
        ("a: 1", #"{"a":1}"#),
        ("- a\n- 1.5\n- true\n- ~", #"["a",1.5,true,null]"#),
        ("a:\n  b: x y\n  c:\nd: z", #"{"a":{"b":"x y","c":null},"d":"z"}"#),
        ("a:\n- b: 1\n  c: 2\n- d", #"{"a":[{"b":1,"c":2},"d"]}"#),
        ("a:\n  - b\n  -\n    c: 1\n  - - d\n    - e", #"{"a":["b",{"c":1},["d","e"]]}"#),
        ("# x\n---\na: b # c\n...\n", #"{"a":"b"}"#),
        ("a: b#c", #"{"a":"b#c"}"#),
        ("a: 5m\nb: 0x1\nc: 007", #"{"a":"5m","b":"0x1","c":"007"}"#),
        ("a: x\n  + 3\n  and y\nb: 1", #"{"a":"x + 3 and y","b":1}"#),
        ("a: x\n\n  y", #"{"a":"x\ny"}"#),
        (#"a: "x\ty\u00e9\\ \"z\"""#, #"{"a":"x\tyé\\ \"z\""}"#),
        ("a: 'it''s'", #"{"a":"it's"}"#),
        ("a: 'x\n  y'", #"{"a":"x y"}"#),
        ("\"a b\": 1\n'c:': 2", #"{"a b":1,"c:":2}"#),
        ("a: |\n  x\n    y\n\n  z\n\nb: 1", #"{"a":"x\n  y\n\nz\n","b":1}"#),
        ("a: |-\n  x\n", #"{"a":"x"}"#),
        ("a: |+\n  x\n\nb: 1", #"{"a":"x\n\n","b":1}"#),
        ("a: >\n  x\n  y\n\n  z\n", #"{"a":"x y\nz\n"}"#),
        ("a: >-\n  x\n    y\n  z", #"{"a":"x\n  y\nz"}"#),
        ("a: |1\n  x\n", #"{"a":" x\n"}"#),
        ("{a: [1, 'b', {c: d}], e: }", #"{"a":[1,"b",{"c":"d"}],"e":null}"#),
        ("a: [\n  1,\n  2,\n]", #"{"a":[1,2]}"#),
        ("a: {{x}}", nil),
        ("a: &x {b: 1}\nc: *x", #"{"a":{"b":1},"c":{"b":1}}"#),
        ("a: &x\n- 1\nb: [*x, &y z, *y]", #"{"a":[1],"b":[[1],"z","z"]}"#),
        ("- &x\n  a: 1\n  b: 2\n- <<: *x\n  a: 3\n- *x", #"[{"a":1,"b":2},{"a":3,"b":2},{"a":1,"b":2}]"#),
        ("{<<: [{a: 1}, {a: 2, b: 3}]}", #"{"a":1,"b":3}"#),
        ("a:\r\n  b\r\n", #"{"a":"b"}"#),
        ("\u{feff}a: 1", #"{"a":1}"#),
    ])
    func documentsAreRead(_ text: String, _ json: String?) throws {
        let value = try? LocatedDocument(parsingYAML: Array(text.utf8)).value
        expectEqual(value.map { String(decoding: $0.json, as: UTF8.self) }, json)
    }

    @Test(arguments: [
        ("a: b: c", "1:5: a string that contains \": \" must be quoted"),
        ("a:\n\tb: 1", "2:1: tabs are not allowed for indentation"),
        ("a: 1\na: 2", "2:1: duplicate key a"),
        ("a: 1\n  b: 2", "2:4: this line is indented too far"),
        ("a:\n  b: 1\n c: 2", "3:2: this line is indented"),
        ("a: 1\nb", "2:1: expected a key followed by a colon"),
        ("a: \"x", "1:4: unterminated string"),
        ("a: [1, 2", "1:9: expected a comma or ], not the end of the file"),
        ("a: [1 2", "1:8: expected a comma or ]"),
        ("a: &x [*x]", "1:8: unknown anchor x"),
        ("<<: 1", "1:1: << needs a mapping"),
        ("a: !!str 1", "1:4: tags"),
        ("a: {{ $value }}", "1:5: a string that starts with {{ must be quoted"),
        ("a: %x", "1:4: a string that starts with %"),
        ("a: 'x' y", "1:8: unexpected y after the value"),
        ("a: 1\n---\nb: 2", "2:1: a file can have only one document"),
        (#"a: "\d""#, "1:5: unknown escape"),
        ("- a\nb: 1", "2:1: unexpected b"),
        ("é: [é, *b]", "1:8: unknown anchor b"),
        ("a: - b", "1:4: a list must start on a new line"),
        ("? a", "1:1: keys must be plain strings"),
        (String(repeating: "- ", count: 40) + "a", "1:65: nested too deeply"),
    ])
    func syntaxErrors_haveAPosition(_ text: String, _ explanation: String) {
        let error = #expect(throws: LocatedDocument.Failure.self) {
            try LocatedDocument(parsingYAML: Array(text.utf8))
        }
        expectEqual(error?.description.hasPrefix(explanation), true, "\(error?.description ?? "")")
    }

    @Test func aliases_cannotGrowWithoutLimit() {
        let text = "- &a \(String(repeating: "x", count: 1_000))\n" + String(repeating: "- &a [*a, *a]\n", count: 25)
        let error = #expect(throws: LocatedDocument.Failure.self) {
            try LocatedDocument(parsingYAML: Array(text.utf8))
        }
        expectEqual(error?.reason, "aliases make the document too large; they can repeat at most 4 MiB")
    }

    @Test func aliases_cannotNestWithoutLimit() {
        let text = "- &a []\n" + String(repeating: "- &a [*a]\n", count: 40)
        let error = #expect(throws: LocatedDocument.Failure.self) {
            try LocatedDocument(parsingYAML: Array(text.utf8))
        }
        expectEqual(error?.reason, "nested too deeply; the limit is 32 levels")
    }

    @Test func errors_haveLineAndColumn() throws {
        let text = "groups:\n- name: é\n  rules:\n    - {alert: A, expr: x}"
        let document = try LocatedDocument(parsingYAML: Array(text.utf8))
        expectEqual(document.locate(FakeConsulError("x", field: "groups[0].rules")).line, 3)
        expectEqual(
            "\(document.locate(FakeConsulError("is wrong", field: "groups[0].rules[0].expr")))",
            "4:24: expr: is wrong"
        )
    }
}
