// SPDX-License-Identifier: MIT

/// Makes the tokens and keys of a simulation unpredictable, although they are drawn from its seed.
///
/// The shell chooses a random salt if other machines can reach the simulation. The salt is a setting, so reloads, other
/// processes and replays create the same secrets. Everything else still follows from the seed alone.
struct SecretSalt: Sendable {
    /// Empty to leave the secrets as they were drawn.
    var text: String = ""

    /// Returns as many bytes, which can't be computed without the salt.
    func salted(_ drawn: [UInt8]) -> [UInt8] {
        guard !text.isEmpty else { return drawn }

        let key: [UInt8] = SHA256.hash(Array(text.utf8) + drawn)
        var bytes: [UInt8] = []
        while bytes.count < drawn.count {
            bytes += SHA256.hash(key + Array(String(bytes.count).utf8))
        }
        return Array(bytes.prefix(drawn.count))
    }

    func salted(uuid: String) -> String {
        text.isEmpty ? uuid : String(uuid: salted(Array(uuid.utf8)).prefix(16))
    }
}
