// SPDX-License-Identifier: MIT

/// Replaces service instances one after the other, as an orchestrator does, each by a new one with its name and another
/// address. The next one follows when the new one's checks pass.
///
/// Only the scheduled events of its next steps retain a deployment.
final class InstanceDeployment {
    private let plan: Fault.Deployment
    private let fault: FaultID
    private let willReplace: (Cluster, Instance) -> Void
    private let done: (Cluster) -> Void
    private var waiting: ArraySlice<Instance>
    /// The number of instances that do not have a healthy replacement yet.
    private var remaining: Int

    /// - Parameters:
    ///   - fault: the deployment stops once this fault is no longer active.
    ///   - willReplace: called before a new process starts, which no longer has the faults of the old one.
    ///   - done: called when all instances have been replaced.
    init(
        of instances: [Instance],
        plan: Fault.Deployment,
        fault: FaultID,
        willReplace: @escaping (Cluster, Instance) -> Void,
        done: @escaping (Cluster) -> Void
    ) {
        self.plan = plan
        self.fault = fault
        self.willReplace = willReplace
        self.done = done
        waiting = instances[...]
        remaining = instances.count
    }

    func begin(in cluster: Cluster) {
        for instance in waiting {
            instance.deploymentBlocker = nil
        }

        // The tags of a canary, which is only a part of its group, don't apply to instances that are added later.
        for (group, chosen) in Dictionary(grouping: waiting, by: cluster.group(of:)) where !plan.tags.isEmpty {
            if chosen.count == cluster.members(of: group).count(where: \.exists) {
                cluster.instances.deployedTags[group] = plan.tags
            }
        }

        for _ in 0..<min(plan.parallel, remaining) {
            stopNext(in: cluster)
        }
    }

    /// Stops the next old instance, either immediately or after it has deregistered and drained.
    private func stopNext(in cluster: Cluster) {
        guard cluster.faults[fault] != nil, let instance = waiting.popFirst() else { return }

        let location = instance.location
        guard plan.deregisters else { return replace(instance, at: location, in: cluster) }

        instance.deploymentBlocker = agentProblem(of: instance, in: cluster)
        cluster.deregister(instance) { [self] cluster in
            instance.deploymentBlocker = "\(instance.name), which is draining"
            cluster.machines.schedule(at: cluster.now + plan.drain) { [self] in replace(instance, at: location, in: $0)
            }
        }
    }

    private func replace(_ instance: Instance, at location: String, in cluster: Cluster) {
        // In the meantime, the instance may have been removed by scaling down, or replaced by a newer deployment.
        if instance.exists, instance.location == location {
            if let outage = cluster.faults.timedOutage(of: instance.number) {
                instance.deploymentBlocker = "\(instance.name), which \(outage.fault.kind) \(outage.id) has stopped"
                cluster.machines.schedule(at: cluster.now + .milliseconds(100)) { [self] in
                    replace(instance, at: location, in: $0)
                }
                return
            }

            willReplace(cluster, instance)
            cluster.crash(instance)
            cluster.instances.move(instance)
            instance.healSources()

            if !plan.tags.isEmpty {
                instance.tags = plan.tags
            }

            cluster.register(instance)
            cluster.start(instance, within: plan.startup)
        }

        awaitHealth(of: instance, in: cluster)
    }

    private func awaitHealth(of instance: Instance, in cluster: Cluster) {
        let isActive = cluster.faults[fault] != nil
        instance.deploymentBlocker = isActive && instance.exists ? blockingReason(to: instance, in: cluster) : nil
        guard isActive else { return }

        guard instance.deploymentBlocker == nil else {
            cluster.machines.schedule(at: cluster.now + .milliseconds(100)) { [self] in
                awaitHealth(of: instance, in: $0)
            }
            return
        }

        remaining -= 1
        if remaining == 0 {
            done(cluster)
        } else {
            stopNext(in: cluster)
        }
    }

    /// Returns why an instance is not healthy, or nil if it is.
    private func blockingReason(to instance: Instance, in cluster: Cluster) -> String? {
        if let error = instance.listenError {
            return "\(instance.name), which failed to listen: \(error)"
        }
        if cluster.links[instance.machine] != .running {
            return "\(instance.name), which is \(instance.start == nil ? "not responding" : "starting")"
        }
        if let problem = agentProblem(of: instance, in: cluster) {
            return problem
        }

        guard instance.externalNode == nil else { return nil }

        let state = cluster.agents[instance.agent].local.state
        // A real agent rejects a bad token at once, so an orchestrator would not continue.
        if state.service(instance.serviceID) == nil || instance.isRegistrationDenied {
            let reason = instance.registrationError.map { "whose registration failed: \($0)" }
            return "\(instance.name), \(reason ?? "which is not registered")"
        }

        let failing = state.checks(ofService: instance.serviceID).first { $0.status != .passing }
        return failing.map { "\(instance.name), whose check \($0.id) is \($0.status.name)" }
    }

    private func agentProblem(of instance: Instance, in cluster: Cluster) -> String? {
        let agent = cluster.agents[instance.agent]
        let condition = cluster.links[agent.machine]
        return condition == .running ? nil : "\(instance.name), whose agent \(agent.name) is \(condition.rawValue)"
    }
}
