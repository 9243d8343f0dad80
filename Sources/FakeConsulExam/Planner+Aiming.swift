// SPDX-License-Identifier: MIT

import FakeConsul

/// The choice of the instance that a test case hits. A program that uses only one can pick another at each start.
extension TestCase.Planner {
    /// Returns the instances that the program uses now, the busiest first. It is empty if any instance will do.
    func instancesInUse(calls: @autoclosure () -> [JournalEntry], state: ProgramState?) -> [String] {
        guard let service = try? self.service(), !service.isCalledEvenly else { return [] }
        guard !service.isCalled else { return calls().busiest(among: service.instances) }
        guard let state else { return [] }

        let selections = model.indicators.filter {
            $0.change.source == service.source && !$0.signature.alternatives.isEmpty
        }
        let places = Set(selections.flatMap(\.signature.places))
        return service.instances.filter { name in
            state.features(of: DataSwitch.markers(of: name)).contains { places.contains($0.place) }
        }
    }

    /// Returns some or all faults of a test case, aimed at the first instance in use.
    ///
    /// - Returns: nil if they already hit an instance in use, or if they include the faults of other schedules.
    func aim(_ faults: [ScheduledFault], of testCase: TestCase, at used: [String]) -> [ScheduledFault]? {
        func variant(for instance: String) -> [ScheduledFault] {
            var plan = self
            plan.targetInstance = instance
            return (try? testCase.faults(plan)) ?? []
        }

        guard let target = used.first, let service = try? self.service() else { return nil }

        for name in (used + service.instances).unique {
            let planned = variant(for: name).map(\.injection.fault)
            let positions = faults.compactMap { planned.firstIndex(of: $0.injection.fault) }
            guard positions.unique.count == faults.count else { continue }

            let aimed = variant(for: target)
            guard !used.contains(name), aimed.count == planned.count else { return nil }
            return zip(faults, positions).map { fault, position in
                ScheduledFault(aimed[position].injection.fault, at: fault.at, for: fault.injection.lifetime)
            }
        }
        return nil
    }
}

extension [JournalEntry] {
    /// Returns the instances that get more than half as many of these calls as the busiest one, which comes first.
    func busiest(among instances: [String]) -> [String] {
        let counts = Dictionary(grouping: self, by: \.agent).mapValues(\.count)
        let count = { (name: String) -> Int in counts[name] ?? 0 }
        let most = instances.map(count).max() ?? 0
        return instances.filter { count($0) * 2 > most }.sorted { count($0) > count($1) }
    }
}
