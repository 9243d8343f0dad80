// SPDX-License-Identifier: MIT

@testable import FakeConsul

extension JSONWritable {
    /// The value as compact JSON.
    var jsonText: String {
        var json = JSONWriter()
        write(to: &json)
        return String(decoding: json.bytes, as: UTF8.self)
    }
}

extension JSONStruct {
    /// Decodes a struct from a JSON string, and rejects unknown members.
    func read<Value>(
        _ text: String,
        _ fields: (inout JSONObjectReader) -> Value
    ) throws(JSONError) -> Value {
        try JSONObjectReader.read(Array(text.utf8), self, fields)
    }
}
