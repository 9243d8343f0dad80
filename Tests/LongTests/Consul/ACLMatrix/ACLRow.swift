// SPDX-License-Identifier: MIT

/// One request in the matrix of endpoints and tokens, with the permissions that it requires.
struct ACLRow: Sendable {
    let method: String
    let path: String
    let rule: ACLRowRule
    var body = ""
    /// The response status for authorized tokens, or 0 for any status that is not a denial.
    var status = 200
    /// The setup requests, which are sent with the management token before each attempt.
    var before: [ACLStep] = []
    /// The response to an unknown token, if it is not 403 with `ACL not found`.
    var unknown: (status: Int, text: String)?
    /// The response to a request without a token, if it is a special case.
    var anonymous: (status: Int, text: String)?

    init(
        _ method: String,
        _ path: String,
        _ rule: ACLRowRule,
        body: String = "",
        status: Int = 200,
        before: [ACLStep] = [],
        unknown: (Int, String)? = nil,
        anonymous: (Int, String)? = nil
    ) {
        self.method = method
        self.path = path
        self.rule = rule
        self.body = body
        self.status = status
        self.before = before
        self.unknown = unknown.map { (status: $0.0, text: $0.1) }
        self.anonymous = anonymous.map { (status: $0.0, text: $0.1) }
    }
}

/// A setup request.
struct ACLStep: Sendable {
    let method: String
    let path: String
    var body = ""
    /// Saves the string at a JSON pointer in the response, for later use as `${name}`.
    var saves: (name: String, pointer: String)?

    init(_ method: String, _ path: String, _ body: String = "", saving: (String, String)? = nil) {
        self.method = method
        self.path = path
        self.body = body
        saves = saving.map { (name: $0.0, pointer: $0.1) }
    }
}

/// The permissions that a request requires.
enum ACLRowRule: Sendable {
    /// None: every token, valid or not, gets the same response.
    case open
    /// Any existing token, or no token.
    case known
    /// All of these. The error names the first missing one.
    case needs([ACLPermission])
    /// All of these. The error names none of them.
    case needsSilently([ACLPermission])
    /// This permission. The error has an empty body.
    case needsWithEmptyError(String)
    /// This permission. The error names it, but always with an empty accessor ID.
    case needsWithEmptyAccessor(String)
    /// The first, or else all of the others.
    case needsEither(String, else: [ACLPermission])
    /// The same as `needs`, but the denial is one of a transaction's errors.
    case needsInTransaction([ACLPermission])
    /// All of these are required for the text to appear in the response. The response reports filtered results unless
    /// all of `complete` are granted. If `complete` is nil, it never does.
    case shows(String, [String], complete: [String]?, hiddenStatus: Int)

    /// The same for a single object, which is not found without the permission.
    case finds(String, String, complete: [String])

    static func needs(_ permission: String, _ name: String = "") -> ACLRowRule {
        .needs([ACLPermission(permission, name)])
    }

    static func needsSilently(_ permission: String) -> ACLRowRule {
        .needsSilently([ACLPermission(permission, "")])
    }

    static func shows(_ text: String, _ permissions: String..., hiddenStatus: Int = 200) -> ACLRowRule {
        .shows(text, permissions, complete: permissions, hiddenStatus: hiddenStatus)
    }

    static func showsSilently(_ text: String, _ permissions: String...) -> ACLRowRule {
        .shows(text, permissions, complete: nil, hiddenStatus: 200)
    }
}

/// A permission as errors name it, and the resource that it applies to.
struct ACLPermission: Sendable {
    /// For instance `key:read`.
    let permission: String
    let name: String

    init(_ permission: String, _ name: String = "") {
        self.permission = permission
        self.name = name
    }

    /// The part of the error message that follows the token.
    var message: String { "lacks permission '\(permission)'" + (name.isEmpty ? "" : " on \"\(name)\"") }
}
