// SPDX-License-Identifier: MIT

extension Duration {
    /// A timeout that must not expire. Only a test that hangs reaches it.
    public static let unlimited = Duration.seconds(3_600)
}
