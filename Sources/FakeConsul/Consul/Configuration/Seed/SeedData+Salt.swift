// SPDX-License-Identifier: MIT

extension SeedData {
    /// Returns the data with this simulation's management token in place of the well-known one, which is in a folder
    /// that was saved from a simulation on loopback.
    func salted(with salt: SecretSalt) -> SeedData {
        guard !salt.text.isEmpty else { return self }

        let (known, own): ([UInt8], [UInt8]) = (Array(ACLToken.simulationSecret.utf8), Array(salt.managementToken.utf8))
        let salted: [File] = files.map {
            File(path: $0.path, name: $0.name, bytes: $0.bytes.replacing(known, with: own))
        }
        return SeedData(path: path, files: salted, skipped: skipped, printNote: printNote)
    }
}
