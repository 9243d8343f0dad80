// SPDX-License-Identifier: MIT

import Foundation

/// Measures how soon the search finds bugs, and checks that it lets correct clients pass.
@main struct Corpus {
    static let clients: [any Subject.Type] = [
        Advertiser.self, Balancer.self, ConfigWatcher.self, Counter.self, Discovery.self, Election.self,
        FencedLock.self, Instancer.self, Membership.self, PeriodicJob.self, Registration.self, ResultStore.self,
        RouteTable.self, Router.self, Semaphore.self, Settings.self, Shards.self, TenantCleaner.self, WorkQueue.self,
    ]

    static let usage = """
        usage: Corpus bugs [OPTION...] [NAME...]       count the runs until each bug shows
               Corpus correct [OPTION...] [NAME...]    give each correct client 1,000 runs
               Corpus cost [OPTION...] [NAME...]       compare the CPU time of 100 runs with and without ACLs

          NAME           a client or a bug, such as Counter or Counter.ignoresLostCAS (default: all)
          --starts N     the number of searches for each bug, 1,000 seeds apart (default: 10)
          --seeds N      the number of runs of a search (default: 200 for a bug)
          --from N       the first seed (default: 1)
          --acl          enable ACLs, and give the clients a token
          --reports      print the report of each search
        """

    private var names: [String] = []
    private var numbers: [String: Int] = [:]
    private var printsReports = false
    private var usesACLs = false

    static func main() async {
        var arguments = CommandLine.arguments.dropFirst()
        let command = arguments.popFirst()
        guard let corpus = Corpus(arguments) else { reject(usage) }
        let hasPassed: Bool
        switch command {
        case "bugs": hasPassed = await corpus.searchForBugs()
        case "correct": hasPassed = await corpus.runCorrectClients()
        case "cost": hasPassed = await corpus.measureCostOfACLs()
        default: reject(usage)
        }
        exit(hasPassed ? 0 : 1)
    }

    private init?(_ arguments: ArraySlice<String>) {
        var rest = arguments
        while let argument = rest.popFirst() {
            switch argument {
            case "--starts", "--seeds", "--from":
                guard let number = rest.popFirst().flatMap({ Int32($0) }), number > 0 else { return nil }
                numbers[argument] = Int(number)
            case "--reports": printsReports = true
            case "--acl": usesACLs = true
            default: names.append(argument)
            }
        }
    }

    /// Returns true if every bug was found in time, from at least nine of ten starts.
    private func searchForBugs() async -> Bool {
        var hasPassed = true
        Self.show("| Bug | median | in time | CPU seconds | runs until the first failure |\n|---|---|---|---|---|")

        for bug in select(from: Self.clients.flatMap { $0.buggyVersions }) {
            var searches: [Version.Search] = []
            for start in 0..<numbers["--starts", default: 10] {
                let search = await bug.search(seeds(defaultCount: 200, offset: start * 1_000), parallel: false)
                searches.append(search)
                if printsReports || !search.hasPassed && search.failedRun == nil {
                    Self.show(search.report)
                }
            }

            let runs = searches.map { $0.failedRun ?? .max }.sorted()
            let texts = runs.map { $0 == .max ? "missed" : String($0) }
            let inTime = runs.count { $0 <= bug.runs }
            let columns = [
                "`\(bug.name)`", texts[runs.count / 2], "\(inTime) within \(bug.runs)",
                String(format: "%.2f", searches.map(\.cpuSeconds).reduce(0, +) / Double(runs.count)),
                texts.joined(separator: " "),
            ]
            Self.show("| \(columns.joined(separator: " | ")) |")
            hasPassed = hasPassed && inTime * 10 >= runs.count * 9
        }
        return hasPassed
    }

    /// Returns true if there was no false alarm, not even a warning.
    private func runCorrectClients() async -> Bool {
        var hasPassed = true
        for client in select(from: Self.clients.map { $0.correctVersion }) {
            let search = await client.search(seeds(defaultCount: client.runs), parallel: true)
            Self.show(search.hasPassed ? search.report : "\(client.name): \(search.report)")
            hasPassed = hasPassed && search.hasPassed && !search.report.contains("warning: ")
        }
        return hasPassed
    }

    /// Returns true if all runs have passed, so that their times are comparable.
    private func measureCostOfACLs() async -> Bool {
        var pairs: [(plain: Version.Search, restricted: Version.Search)] = []
        for client in select(from: Self.clients.map { $0.correctVersion }) where client.cluster.acl == .disabled {
            let plain = await client.search(seeds(defaultCount: 100), parallel: false)
            let restricted = await client.withACLs.search(seeds(defaultCount: 100), parallel: false)
            pairs.append((plain, restricted))
            let ratio = String(format: "%.2f", restricted.cpuSeconds / plain.cpuSeconds)
            Self.show("\(client.name): \([plain, restricted].first { !$0.hasPassed }?.report ?? ratio)")
        }

        let total = pairs.map(\.restricted.cpuSeconds).reduce(0, +) / pairs.map(\.plain.cpuSeconds).reduce(0, +)
        Self.show(String(format: "all: %.2f", total))
        return pairs.allSatisfy { $0.plain.hasPassed && $0.restricted.hasPassed }
    }

    private func seeds(defaultCount: Int, offset: Int = 0) -> ClosedRange<Int> {
        let first = numbers["--from", default: 1] + offset
        return first...(first + numbers["--seeds", default: defaultCount] - 1)
    }

    /// Returns the versions that the command line asks for. Exits if there are none, so that a typo can't pass.
    private func select(from versions: [Version]) -> [Version] {
        let versions = usesACLs ? versions.map(\.withACLs) : versions
        guard !names.isEmpty else { return versions }

        return names.flatMap { name in
            let matches = versions.filter { $0.name == name || $0.name.hasPrefix(name + ".") }
            guard !matches.isEmpty else { Self.reject("nothing matches \(name)\n\(Self.usage)") }
            return matches
        }
    }

    /// Prints a line at once, even into a pipe.
    private static func show(_ line: String) {
        FileHandle.standardOutput.write(Data((line + "\n").utf8))
    }

    private static func reject(_ message: String) -> Never {
        FileHandle.standardError.write(Data((message + "\n").utf8))
        exit(2)
    }
}
