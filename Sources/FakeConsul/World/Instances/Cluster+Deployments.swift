// SPDX-License-Identifier: MIT

/// Scaling and replacing service instances, as an orchestrator does.
extension Cluster {
    /// Starts or removes instances of a service until there are this many.
    func scale(_ service: String, to count: Int) {
        let all = instances.of(service)
        let present = all.filter(\.exists)
        for instance in present.dropFirst(count) {
            deregister(instance)
            instance.exists = false
            crash(instance)
        }

        let missing = count - present.count
        for instance in all.filter({ !$0.exists }).prefix(max(0, missing)) {
            instances.move(instance)
            start(instance)
        }

        guard count > all.count else { return }

        let settings = all.first?.settings ?? InstanceSettings(service)
        for _ in all.count..<count {
            addInstance(of: settings)
        }
    }

    /// Replaces instances one after the other, each by a new one with its name and another address. The next one
    /// follows when the new one's checks pass.
    ///
    /// - Parameters:
    ///   - isActive: returns false once the deployment has been stopped.
    ///   - replace: called before a new process starts, which no longer has the faults of the old one.
    ///   - done: called when all have been replaced.
    func deploy(
        _ numbers: [Int],
        as plan: Fault.Deployment,
        isActive: @escaping () -> Bool,
        replace: @escaping (Int) -> Void,
        done: @escaping () -> Void
    ) {
        var waiting = numbers.compactMap { instances[$0] }[...]
        var remaining = waiting.count
        func next() {
            guard isActive(), let instance = waiting.popFirst() else { return }

            let oldAddress = instance.location
            stop(instance, plan) { [unowned self] in
                // In the meantime, the instance may have been removed by scaling down, or replaced by a newer
                // deployment.
                if instance.exists, instance.location == oldAddress {
                    replace(instance.number)
                    crash(instance)
                    instances.move(instance)

                    if !plan.tags.isEmpty {
                        instance.tags = plan.tags
                    }

                    register(instance)
                    start(instance, within: plan.startup)
                }

                awaitHealth(of: instance, while: isActive) {
                    remaining -= 1
                    if remaining == 0 {
                        done()
                    } else {
                        next()
                    }
                }
            }
        }

        for _ in 0..<min(plan.parallel, remaining) {
            next()
        }
    }

    /// Stops an old instance, either immediately or after it has deregistered and drained.
    private func stop(
        _ instance: Instance,
        _ plan: Fault.Deployment,
        then proceed: @escaping () -> Void
    ) {
        guard plan.deregisters else { return proceed() }
        deregister(instance) { [unowned self] in machines.schedule(at: now + plan.drain, proceed) }
    }

    private func awaitHealth(
        of instance: Instance,
        while isActive: @escaping () -> Bool,
        then proceed: @escaping () -> Void
    ) {
        instance.deploymentBlocker = isActive() && instance.exists ? blockingReason(to: instance) : nil
        if !isActive() {
            return
        }
        if instance.deploymentBlocker == nil {
            return proceed()
        }

        machines.schedule(at: now + .milliseconds(100)) { [unowned self] in
            awaitHealth(of: instance, while: isActive, then: proceed)
        }
    }

    /// Returns why an instance is not healthy, or nil if it is.
    private func blockingReason(to instance: Instance) -> String? {
        if links[instance.machine] != .running {
            return "\(instance.name), which is not responding"
        }

        let state = agents[instance.agent].local.state
        if state.service(instance.name) == nil {
            return "\(instance.name), which is not registered"
        }

        let failing = state.checks(ofService: instance.name).first { $0.status != .passing }
        return failing.map { "\(instance.name), whose check \($0.id) is \($0.status.name)" }
    }
}
