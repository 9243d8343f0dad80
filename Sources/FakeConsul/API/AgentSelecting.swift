// SPDX-License-Identifier: MIT

/// An agent, or the name of an agent or a service instance, as the target of a fault.
///
/// ```swift
/// try await consul.inject(.crash(consul.clients[0]))
/// try await consul.inject(.fillDisk(server.selector))  // any other fault
/// ```
public protocol AgentSelecting {
    /// The selector for it.
    var selector: AgentSelector { get }
}

extension FakeConsul.Agent: AgentSelecting {
    /// The selector for this agent.
    public var selector: AgentSelector { .named(name) }
}

extension String: AgentSelecting {
    /// The selector that this text stands for, such as `c1` or `leader`.
    public var selector: AgentSelector { AgentSelector(stringLiteral: self) }
}

/// The most common faults, for a target that is not a literal.
extension Fault {
    /// Kills the target's process.
    @_disfavoredOverload
    public static func crash(_ target: some AgentSelecting) -> Fault {
        .crash(target.selector)
    }

    /// Restarts the target's process.
    @_disfavoredOverload
    public static func restart(
        _ target: some AgentSelecting,
        wipingData: Bool = false,
        atNewAddress: Bool = false,
        graceful: Bool = false,
        down: Duration? = nil
    ) -> Fault {
        .restart(target.selector, wipingData: wipingData, atNewAddress: atNewAddress, graceful: graceful, down: down)
    }

    /// Freezes the target's process.
    @_disfavoredOverload
    public static func pause(_ target: some AgentSelecting) -> Fault {
        .pause(target.selector)
    }

    /// Continues the target's frozen process.
    @_disfavoredOverload
    public static func resume(_ target: some AgentSelecting) -> Fault {
        .resume(target.selector)
    }

    /// Stops the target gracefully.
    @_disfavoredOverload
    public static func leave(_ target: some AgentSelecting) -> Fault {
        .leave(target.selector)
    }

    /// Adds latency to the target's links.
    @_disfavoredOverload
    public static func slow(_ target: some AgentSelecting, latency: Duration, jitter: Duration = .zero) -> Fault {
        .slow(target.selector, latency: latency, jitter: jitter)
    }

    /// Drops a fraction of the target's messages.
    @_disfavoredOverload
    public static func lose(_ target: some AgentSelecting, _ ratio: Ratio) -> Fault {
        .lose(target.selector, ratio)
    }

    /// Makes a server fall behind.
    @_disfavoredOverload
    public static func lag(_ target: some AgentSelecting, by lag: Lag) -> Fault {
        .lag(target.selector, by: lag)
    }

    /// Makes the target fail while it looks healthy.
    @_disfavoredOverload
    public static func gray(_ target: some AgentSelecting, _ failure: Gray) -> Fault {
        .gray(target.selector, failure)
    }

    /// Cuts the links between groups. The other agents form one more group.
    @_disfavoredOverload
    public static func partition(_ groups: [[some AgentSelecting]]) -> Fault {
        .partition(groups.map { $0.map(\.selector) }, only: nil)
    }
}
