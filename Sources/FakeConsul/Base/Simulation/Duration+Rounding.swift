// SPDX-License-Identifier: MIT

extension Duration {
    /// Rounds a duration that is not negative down to a multiple of the unit.
    package func roundedDown(to unit: Duration) -> Duration {
        .nanoseconds(nanoseconds / unit.nanoseconds * unit.nanoseconds)
    }

    /// The duration in a finding: `1m15s`, or `2.5s`.
    package var roughText: String {
        let unit = Duration.milliseconds(self < .seconds(10) ? 100 : 1_000)
        return GoDuration.format((max(.zero, self) + unit / 2).roundedDown(to: unit))
    }
}
