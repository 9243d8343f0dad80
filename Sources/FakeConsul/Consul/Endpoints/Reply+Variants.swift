// SPDX-License-Identifier: MIT

extension Reply {
    func filtered(_ isFiltered: Bool) -> Reply {
        var reply = self
        reply.filteredByACLs = isFiltered
        return reply
    }

    func with(_ metaHeaders: MetaHeaders) -> Reply {
        var reply = self
        reply.metaHeaders = metaHeaders
        return reply
    }

    static func json(_ members: JSONMembers) -> Reply {
        .json { $0.members(members) }
    }

    static func id(_ id: String) -> Reply {
        .json(["ID": id])
    }

    static func methodNotAllowed(_ method: HTTPMethod, allowed: [String]) -> Reply {
        var reply = Reply(.methodNotAllowed, body: .text("method \(method.name) not allowed"))
        reply.headers.add(.allow, allowed.joined(separator: ","))
        return reply
    }
}

extension JSONWriter {
    mutating func object<Value: JSONWritable>(of values: [Value], named name: (Value) -> String) {
        object { json in
            for value in values {
                json.key(name(value))
                value.write(to: &json)
            }
        }
    }
}

extension CommandResult {
    var isAccepted: Bool {
        if case .accepted(false) = self {
            false
        } else {
            true
        }
    }
}

/// The result of a query's last run, to detect changes. Consul compares hashes instead.
final class PreviousResult<Value: Equatable> {
    private var value: Value

    init(_ initial: Value) {
        value = initial
    }

    func replace(by new: Value, isFirst: Bool) -> Bool {
        defer { value = new }
        return !isFirst && value == new
    }
}

/// Returns the fields of `structs.QueryMeta`, which Consul embeds in some response bodies.
func queryMeta(
    _ contact: Reply.Contact,
    index: UInt64 = 1,
    consistency: String = "",
    isFiltered: Bool = false
) -> JSONMembers {
    [
        "Index": index,
        "LastContact": contact.lastContact.nanoseconds,
        "KnownLeader": contact.knownLeader,
        "ConsistencyLevel": consistency,
        "NotModified": false,
        "Backend": 0,
        "ResultsFilteredByACLs": isFiltered,
    ]
}

extension ReadView {
    var contact: Reply.Contact { Reply.Contact(knownLeader: knowsLeader, lastContact: lastContact) }
}
