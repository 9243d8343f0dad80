// SPDX-License-Identifier: MIT

extension RunSummary {
    mutating func count(_ observation: Observation, in cluster: Cluster) {
        switch observation {
        case .became(_, .leader, _):
            elections += 1
        case .process(let number, .frozen) where number >= ApplicationProcess.first:
            processFreezes += 1
        case .process(let number, .dead) where cluster.applications[number]?.exitSummary != nil:
            processExits += 1
        case .process(let number, .dead) where number >= ApplicationProcess.first:
            processKills += 1
        default:
            break
        }
    }
}
