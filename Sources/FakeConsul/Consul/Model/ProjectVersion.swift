// SPDX-License-Identifier: MIT

/// The version of fake-consul itself. The Python package reads it from this file.
package enum ProjectVersion {
    package static let number = "0.1.0"
}
