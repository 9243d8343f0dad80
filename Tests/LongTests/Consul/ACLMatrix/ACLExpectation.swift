// SPDX-License-Identifier: MIT

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

/// The expected response for a token.
enum ACLExpectation {
    case status(Int)
    case notDenied
    case denial(status: Int, text: String)
    /// The error of a transaction.
    case transactionError(String)
    /// A list response, checked for a text in its body and for the header that reports filtered results.
    case list(status: Int, text: String, isPresent: Bool, reportsFiltered: Bool)

    static func ofUnknownToken(_ row: ACLRow) -> ACLExpectation {
        if case .open = row.rule {
            return row.status == 0 ? .notDenied : .status(row.status)
        }
        let unknown = row.unknown ?? (403, "ACL not found")
        return .denial(status: unknown.status, text: unknown.text)
    }

    /// - Parameter accessor: nil for a request without a token.
    static func of(
        _ row: ACLRow,
        _ bearer: ACLTestToken,
        accessor: String?,
        _ defaultPolicy: String
    ) -> ACLExpectation {
        if accessor == nil, let nobody = row.anonymous {
            return .denial(status: nobody.status, text: nobody.text)
        }

        let has = { (permission: String) in bearer.has(permission, defaultPolicy: defaultPolicy) }
        let message = { (need: ACLPermission) in
            guard let accessor else {
                return
                    "Permission denied: anonymous token \(need.message). The anonymous token is used implicitly when a"
                    + " request does not specify a token."
            }
            return "Permission denied: token with AccessorID '\(accessor)' \(need.message)"
        }

        let missing = { (needs: [ACLPermission]) in needs.first { !has($0.permission) } }
        let allowed = row.status == 0 ? ACLExpectation.notDenied : .status(row.status)
        switch row.rule {
        case .open, .known:
            return allowed
        case .needs(let needs):
            return missing(needs).map { .denial(status: 403, text: message($0)) } ?? allowed
        case .needsSilently(let needs):
            return missing(needs) == nil ? allowed : .denial(status: 403, text: "Permission denied")
        case .needsWithEmptyError(let permission):
            return has(permission) ? allowed : .denial(status: 403, text: "")
        case .needsWithEmptyAccessor(let permission):
            let text = "Permission denied: token with AccessorID '' lacks permission '\(permission)'"
            return has(permission) ? allowed : .denial(status: 403, text: text)
        case .needsEither(let first, let needs):
            return has(first) ? allowed : missing(needs).map { .denial(status: 403, text: message($0)) } ?? allowed
        case .needsInTransaction(let needs):
            return missing(needs).map { .transactionError(message($0)) } ?? allowed
        case .finds(let text, let permission, let complete):
            let isPresent = has(permission)
            return .list(
                status: isPresent ? row.status : 404,
                text: text,
                isPresent: isPresent,
                reportsFiltered: accessor != nil && isPresent && !complete.allSatisfy(has)
            )
        case .shows(let text, let needs, let complete, let hiddenStatus):
            let isPresent = needs.allSatisfy(has)
            let isComplete = complete?.allSatisfy(has) ?? true
            return .list(
                status: isPresent ? row.status : hiddenStatus,
                text: text,
                isPresent: isPresent,
                reportsFiltered: accessor != nil && !isComplete
            )
        }
    }

    var isDenial: Bool {
        if case .denial = self {
            true
        } else {
            false
        }
    }

    /// Returns what is wrong with a response, or nil if it meets the expectation.
    func problem(with response: Response) -> String? {
        let body = response.text
        let got = "got \(response.status.code) \(body.prefix(300))"
        switch self {
        case .status(let status):
            return response.status.code == status ? nil : "expected \(status), \(got)"
        case .notDenied:
            let isDenied = [403, 504].contains(response.status.code) || body.contains("Permission denied")
            return isDenied ? "expected no refusal, \(got)" : nil
        case .denial(let status, let text):
            return response.status.code == status && body == text ? nil : "expected \(status) \(text), \(got)"
        case .transactionError(let text):
            let error = (try? JSONParser.parse(response.body))?.at("/Errors/0/What")?.text
            return response.status == .conflict && error == text ? nil : "expected the error \(text), \(got)"
        case .list(let status, let text, let isPresent, let reportsFiltered):
            if response.status.code != status {
                return "expected \(status), \(got)"
            }
            if body.contains(text) != isPresent {
                return "expected \(isPresent ? "" : "no ")\(text), \(got)"
            }
            let says = response.headers[.consulResultsFilteredByACLs] != nil
            return says == reportsFiltered
                ? nil : "expected \(reportsFiltered ? "the" : "no") header of filtering, \(got)"
        }
    }
}
