// SPDX-License-Identifier: MIT

import FakeConsul

/// Rejects the files with programs that would meet a limitation of the simulation.
extension ResolvedScenario {
    func checkLimitations(
        of actions: [(path: String, action: Action)],
        on testbed: Testbed,
        with validator: StepValidator
    ) throws(FakeConsulError) {
        let isVirtual = testbed is EmbeddedTestbed
        guard isVirtual || scenario.startTime == nil else {
            throw Limitation.dateInRealTime.error("this run can't choose its date", field: "start_time")
        }
        guard scenario.declaresPrograms else { return }

        if !isVirtual {
            try checkAddressesInRealTime()
        }
        try checkServicesInConfig()

        let names = scenario.replicaNames
        let agents = scenario.placeReplicas(on: testbed)
        let placesItself = scenario.programs.flatMap { repeatElement($0.agents != nil, count: $0.replicas) }
        let placed = scenario.servicesWithChosenAgents
        let hosts = testbed.state.instances(since: testbed.now).filter { !placed.contains($0.service) }.map(\.agent)
        func name(at agent: Int) -> String {
            names[agents.firstIndex(of: agent) ?? 0]
        }

        for case (let path, .fault(let fault)) in actions {
            let field = "\(path).\(fault.kind)"
            if !isVirtual, let (a, b) = validator.link(among: agents, affectedBy: fault) {
                let problem = "in real time, this fault would not apply between \(name(at: a)) and \(name(at: b))"
                throw Limitation.linksInRealTime.error(problem, field: field)
            }
            if let agent = validator.machines(withClockOrDiskOf: fault).first(where: agents.contains) {
                try Self.checkClockOrDisk(fault, of: name(at: agent), isVirtual: isVirtual, field: field)
            }

            let affected = validator.machines(withLinksAffectedBy: fault)
            for (replica, agent) in agents.enumerated()
            where affected.contains(agent) && !placesItself[replica] && hosts.contains(testbed.agents[agent].name) {
                let problem =
                    "\(names[replica]) shares its machine with instances, so this fault would not separate them"
                throw Limitation.sharedMachines.error(problem, field: field)
            }
        }
    }

    private static func checkClockOrDisk(
        _ fault: Fault,
        of replica: String,
        isVirtual: Bool,
        field: String
    ) throws(FakeConsulError) {
        switch fault {
        case .fillDisk, .skewClock(_, _, rate: 1):
            guard !isVirtual else { return }
            throw Limitation.machinesInRealTime.error(
                "in real time, this fault would not affect \(replica)",
                field: field
            )
        case .skewClock:
            throw Limitation.clocksAndDisks.error("rate would not affect \(replica)", field: field)
        default:
            throw Limitation.clocksAndDisks.error("this fault would not affect \(replica)", field: field)
        }
    }

    /// A test must never page a real person.
    func checkOutsideCallsInRealTime(on testbed: Testbed) throws(FakeConsulError) {
        if let index = scenario.receivers.firstIndex(where: { $0.host != nil }) {
            let problem = "in real time, a call would reach the real \(scenario.receivers[index].host ?? "")"
            throw Limitation.pagesInRealTime.error(problem, field: "receiver[\(index)].host")
        }
        if let host = testbed.outsideHandlerHost(besides: scenario.receivers.map { $0.name.lowercased() }) {
            throw Limitation.pagesInRealTime.error("in real time, a watch would call the real \(host)", field: "config")
        }

        let handlers = scenario.watches.map {
            ($0.list("args").map(\.text) + [$0.text("handler")]).joined(separator: " ")
        }
        var commands = handlers.map { (field: "config", text: $0) }
        for (index, program) in scenario.declaredPrograms.enumerated() {
            let parts = program.templates + program.variables + [program.command]
            commands.append(("program[\(index)]", parts.joined(separator: " ")))
        }
        for case (let path, .run(let command, _)) in actionsWithPaths {
            commands.append((path, command))
        }

        func reject(_ service: String?, field: String) throws(FakeConsulError) {
            guard let service else { return }

            let problem = "in real time, this could page a real person, because it mentions \(service)"
            throw Limitation.pagesInRealTime.error(problem, field: field)
        }
        for (field, command) in commands {
            for source in Self.texts(of: command, in: [scenario.path(of: ".")]) {
                let text = ShellCommand.expand(source, with: scenario.programs.flatMap(\.variables))
                try reject(Self.pagingHosts.first(where: text.contains) ?? Self.outsideReceiver(in: text), field: field)
            }
        }
        // A test suite may well mention a host without calling it.
        for text in Self.texts(of: (scenario.command?.arguments ?? []).joined(separator: " "), in: ["."]) {
            try reject(Self.outsideReceiver(in: text), field: "")
        }

        // No search finds the address in a compiled monitor, or in one that reads it from Consul.
        if scenario.startsProcesses, let index = scenario.receivers.firstIndex(where: \.pages) {
            let problem = "in real time, nothing keeps your monitor from paging a real person"
            throw Limitation.pagesInRealTime.error(problem, field: "receiver[\(index)]")
        }
    }

    private static let pagingHosts =
        ["pagerduty.com", "slack.com", "opsgenie.com", "victorops.com", "api.telegram.org", "api.pushover.net"]
    private static let alertmanagerReceivers =
        [
            "pagerduty", "slack", "opsgenie", "victorops", "telegram", "pushover", "email", "msteams", "msteamsv2",
            "discord", "sns", "webex", "wechat", "jira", "rocketchat",
        ]
        .map { $0 + "_configs" }

    /// Searches the configuration of an Alertmanager.
    private static func outsideReceiver(in text: String) -> String? {
        let webhooks = text.cut(at: "webhook_configs")?.1 ?? ""
        let hosts = webhooks.split(separator: "url:").dropFirst().compactMap { rest in
            String(rest.prefix { !$0.isNewline }).cut(at: "://")?.1.prefix { !"/'\" }".contains($0) }
        }
        let local = ["localhost", "127.", "[::1]", "$HOST", "${HOST}"]
        let outside = hosts.first { host in !host.contains("_ADDR") && !local.contains { host.hasPrefix($0) } }
        return alertmanagerReceivers.first(where: text.contains) ?? outside.map(String.init)
            ?? ["url_file"].first(where: webhooks.contains)
    }

    /// Returns a command, the text files that it names, and the files that a script among those names.
    private static func texts(of command: String, in folders: [String], followsScripts: Bool = true) -> [String] {
        var words = command.split { $0.isWhitespace || "=<'\";&()".contains($0) }.map(String.init)
        if words.contains(where: { $0.hasSuffix("alertmanager") }), !words.contains("--config.file") {
            words += ["alertmanager.yml", "/etc/prometheus/alertmanager.yml"]
        }

        func paths(of word: String, in folders: [String]) -> [String] {
            (word.hasPrefix("/") ? [word] : folders.map { $0 + "/" + word }).compactMap(Files.realPath)
        }
        var folders = folders
        for (previous, word) in zip(words, words.dropFirst()) where previous == "cd" {
            folders = (folders + paths(of: word, in: folders)).unique
        }

        var texts = [command]
        for path in words.unique.flatMap({ paths(of: $0, in: folders) }).unique {
            guard Files.isRegular(path, upTo: 1 << 20), let bytes = try? Files.read(path, limit: 1 << 20),
                !bytes.contains(0)
            else { continue }

            let lines = String(decoding: bytes, as: UTF8.self).split(whereSeparator: \.isNewline)
            let text = lines.filter { $0.first { !$0.isWhitespace } != "#" }.joined(separator: "\n")
            let isScript = bytes.starts(with: "#!".utf8) || path.hasSuffix(".sh")
            texts += followsScripts && isScript ? self.texts(of: text, in: folders, followsScripts: false) : [text]
        }
        return texts
    }

    private func checkServicesInConfig() throws(FakeConsulError) {
        let keys = (JSONValue.reading(Array(scenario.configuration.utf8))?.members ?? []).map(\.name)
        if let key = keys.first(where: ["service", "services", "check", "checks"].contains) {
            throw Limitation.servicesInConfig.error("\(key) would only apply to the first server", field: "config")
        }
    }

    private func checkAddressesInRealTime() throws(FakeConsulError) {
        for (index, program) in scenario.declaredPrograms.enumerated() {
            let text = ([program.command] + program.variables).joined(separator: " ")
            let names = text.contains("CONSUL_DNS_ADDR") ? [] : [".service.consul", ".node.consul", ".query.consul"]
            // A default, as in ${CONSUL_HTTP_ADDR:-localhost:8500}, is never used.
            let ports = text.contains("CONSUL_HTTP_ADDR:-") ? [] : ["localhost:8500", "127.0.0.1:8500"]
            if let address = (names + ports).first(where: text.contains) {
                let problem = "in real time, \(address) does not lead to the simulation"
                throw Limitation.namesInRealTime.error(problem, field: "program[\(index)]")
            }
        }

        for (index, probe) in scenario.probes.enumerated() {
            if case .url(let url) = probe.source, !url.hasPrefix("/"), !url.contains("$"),
                scenario.replicas(named: probe.target)?.count != 1
            {
                let problem = "in real time, replicas can't share a port, so give only the path"
                throw Limitation.namesInRealTime.error(problem, field: "probe[\(index)].get")
            }
        }
    }
}
