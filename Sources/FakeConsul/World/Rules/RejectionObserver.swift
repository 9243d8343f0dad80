// SPDX-License-Identifier: MIT

/// Finds requests that Consul always rejects, and redirects that the client doesn't follow.
///
/// A success only vouches for requests with the same parameters, so a plain read says nothing about a blocking query.
final class RejectionObserver {
    private struct Rejections {
        let count: Int
        let record: JournalRecord
        let time: Instant
        var isProven: Bool
    }

    private unowned let client: ObservedClient
    private var rejected: [String: Rejections] = [:]
    private var accepted: Set<String> = []

    /// The endpoints that keep a service or a session alive. An invalid request has no operations that would tell.
    private static let registrationEndpoints = [
        "service/register", "check/register", "check/pass", "check/warn", "check/update",
    ]
    private static let renewalEndpoints = ["session/renew"]
    private static let maxRejections = 3
    private static let followTime = Duration.seconds(1)

    init(_ client: ObservedClient) {
        self.client = client
    }

    private static func form(of access: RequestAccess) -> String {
        "\(access.target)?\(access.parameters) \(access.isBlocking)"
    }

    /// The same for requests whose names change, such as keys with a timestamp.
    private static func classForm(of access: RequestAccess) -> String {
        "\(access.requestClass.text) \(access.parameters)"
    }

    func started(_ request: ObservedRequest) {
        guard !rejected.isEmpty else { return }

        let form = Self.form(of: request.access)
        if let redirected = rejected[form]?.record.access, redirected.redirect != nil {
            rejected[form] = nil
            rejected[Self.classForm(of: redirected)] = nil
        }
    }

    func ended(_ request: ObservedRequest) {
        let access = request.access
        // The test's own code may expect an error, but hardly from a watch.
        guard client.isProcess || access.isBlocking else { return }

        if request.hasSucceeded {
            accept(access.endpoint)
            accept(Self.form(of: access))
            accept(Self.classForm(of: access))
        } else if isMistake(request) {
            // A redirect is filed under the request that would follow it.
            count(request, as: Self.form(of: access.redirect ?? access))

            // A program may probe several names at its start, or remove what doesn't exist.
            let previous = rejected[Self.classForm(of: access)]?.time
            if request.record.status != 404, previous.map({ client.now - $0 >= .seconds(1) }) ?? true {
                count(request, as: Self.classForm(of: access))
            }
        }
    }

    private func accept(_ form: String) {
        rejected[form] = nil
        if accepted.count < ObservedClient.maxEntries {
            accepted.insert(form)
        }
    }

    /// Returns true for a watch that can't work in any state of the cluster.
    private func isInvalidWatch(_ request: ObservedRequest) -> Bool {
        request.access.isBlocking && (request.record.status == 400 || request.access.redirect != nil)
    }

    private func isMistake(_ request: ObservedRequest) -> Bool {
        let status = request.record.status
        guard request.record.rule.isEmpty, !client.checker.hasHadFaults else { return false }
        guard status >= 400 else { return status >= 300 && request.access.redirect != nil }

        let isRenewal = request.access.has { if case .renewSession = $0 { true } else { false } }
        return status != 404 || !request.access.isRead && !isRenewal
    }

    private func count(_ request: ObservedRequest, as form: String) {
        guard request.access.redirect != nil || !accepted.contains(form), rejected.count < ObservedClient.maxEntries,
            rejected[form]?.isProven != true
        else { return }

        let count = (rejected[form]?.count ?? 0) + 1
        let isProven = count > Self.maxRejections || client.isProcess && isInvalidWatch(request)
        rejected[form] = Rejections(count: count, record: request.record, time: client.now, isProven: isProven)
    }

    var hasInvalidWatch: Bool { rejected.values.contains { $0.isProven && $0.record.access?.isBlocking == true } }

    /// True if this rule explains why the client's services are missing or unhealthy, as with consul-announcer.
    var explainsRegistrations: Bool { explains(Self.registrationEndpoints) }
    var explainsSessions: Bool { explains(Self.renewalEndpoints) }

    /// A fault ends the counting, so the run without faults has the proof.
    private func explains(_ endpoints: [String]) -> Bool {
        rejections(at: endpoints).values.contains { $0.isProven || client.checker.hasHadFaults && $0.count > 1 }
    }

    /// Takes the expiry of a session as the proof for its rejected renewals. Returns false if there are none.
    func blameForExpiry() -> Bool {
        let forms = rejections(at: Self.renewalEndpoints).filter { $0.value.count > 1 }.keys
        for form in forms {
            rejected[form]?.isProven = true
        }
        return !forms.isEmpty
    }

    /// Leaves out the endpoints that have accepted another request of the client.
    private func rejections(at endpoints: [String]) -> [String: Rejections] {
        rejected.filter { _, rejections in
            guard let access = rejections.record.access else { return false }

            let endpoint = (access.redirect ?? access).endpoint
            return !accepted.contains(endpoint) && endpoints.contains { endpoint.cut(at: $0) != nil }
        }
    }

    var findings: [RuleFinding] {
        let proven = rejected.values.filter { $0.isProven && ($0.count > 1 || client.now - $0.time > Self.followTime) }
        guard let first = proven.min(by: { $0.record.number < $1.record.number }) else { return [] }

        let record = first.record
        let subject = record.access?.isBlocking == true ? "watches" : "repeats"
        var behavior = "\(subject) \(record.summary) although it gets \(record.status) without any fault"
        if record.access?.redirect != nil {
            behavior += ", and doesn't follow the redirect"
        }
        let operation = record.access?.operations.last
        let finding = client.finding(.sendsFailingRequests, behavior).about(operation?.service ?? operation?.key?.text)
        return [finding.at(first.time, request: record.number)]
    }
}
