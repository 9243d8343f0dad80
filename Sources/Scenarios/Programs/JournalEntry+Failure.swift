// SPDX-License-Identifier: MIT

import FakeConsul

extension JournalEntry {
    /// True if the request got no successful response. A client that disconnects is assumed to have timed out.
    package var hasFailed: Bool {
        // A transaction gets this status for a missing key.
        guard status != 409 || access?.isRead != true else { return false }
        return isError || status == nil && dnsStatus == nil && duration != nil
    }
}
