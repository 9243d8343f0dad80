// SPDX-License-Identifier: MIT

import FakeConsul

/// Formats a duration in whole seconds, without trailing zero units: `5m`.
package func brief(_ duration: Duration) -> String {
    var text = GoDuration.format(.seconds((duration.milliseconds + 500) / 1_000))
    for ending in ["m0s", "h0m"] where text.hasSuffix(ending) {
        text.removeLast(2)
    }
    return text
}

/// Formats a time in seconds with one decimal: `12.3s`.
func tenths(_ time: Duration) -> String {
    let tenths = (abs(time.milliseconds) + 50) / 100
    return (time < .zero && tenths > 0 ? "-" : "") + "\(tenths / 10).\(tenths % 10)s"
}
