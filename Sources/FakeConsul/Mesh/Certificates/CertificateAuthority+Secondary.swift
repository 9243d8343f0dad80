// SPDX-License-Identifier: MIT

/// The CA of a secondary datacenter. It signs with an intermediate certificate from the primary's root, and watches
/// that root for rotations.
extension CertificateAuthority {
    /// The delay before a retry if watching the primary's roots fails.
    private static let retryDelay = Duration.seconds(5)

    func followPrimary() {
        leader.primaryMesh.readRoots(after: 0) { [weak self] outcome in
            switch outcome {
            case .failure(let error):
                self?.initializationFailed("failed to get CA roots from primary DC: \(error.message)")
            case .success(let (roots, index)):
                self?.adopt(roots, index: index)
            }
        }
    }

    /// Adopts the primary's roots. Requests a new intermediate if the active root has changed.
    private func adopt(_ roots: TrustedRoots, index: UInt64) {
        guard let root = roots.active else {
            return initializationFailed("primary datacenter does not have an active root CA for Connect")
        }

        var steps: [ConnectCommand] = []
        var configuration = initialConfiguration ?? connect.configuration ?? CAConfiguration()
        configuration.clusterID = String(roots.trustDomain.split(separator: ".").first ?? "")

        if connect.configuration?.clusterID != configuration.clusterID {
            steps.append(.setConfiguration(configuration))
        }

        do throws(CryptoError) {
            let provider = try ConsulCAProvider(configuration, isPrimary: false)
            let state = connect.providerState(provider.id)
            if let state, !state.intermediateCert.isEmpty, connect.activeRoot?.id == root.id {
                return finishAdoption(steps, index: index)
            }

            let number = leader.random.next()
            var random = leader.random.fork("intermediate \(number)")
            let (pendingState, request) = try provider.intermediateRequest(
                state ?? CAProviderState(id: provider.id),
                &random,
                salt: leader.configuration.simulation.salt
            )
            leader.primaryMesh.signIntermediate(request.pem) { [weak self] outcome in
                guard let self else { return }

                do throws(CryptoError) {
                    let more = try intermediateSteps(outcome, pendingState, root, provider)
                    finishAdoption(steps + more, index: index)
                } catch {
                    initializationFailed(error.message)
                }
            }
        } catch {
            initializationFailed("error configuring provider: \(error.message)")
        }
    }

    private func intermediateSteps(
        _ outcome: Result<String, ConsulError>,
        _ pendingState: CAProviderState,
        _ root: CARoot,
        _ provider: ConsulCAProvider
    ) throws(CryptoError) -> [ConnectCommand] {
        guard case .success(let pem) = outcome else {
            throw CryptoError("primary datacenter refused to sign our intermediate CA certificate")
        }

        let state = try provider.settingIntermediate(pem, root: root.rootCert, of: pendingState)
        var active = root
        active.intermediateCerts = (root.intermediateCerts ?? []) + [pem]
        active.signingKeyID = CARoot.colonHex(try Certificate(pem: pem).subjectKeyID)
        let roots = connect.roots(replacedBy: active, at: leader.clock)
        return [.setProviderState(state), .setRoots(roots, expectedIndex: connect.rootsIndex)]
    }

    /// Writes the steps to the log, and waits for the primary's next change.
    private func finishAdoption(_ steps: [ConnectCommand], index: UInt64) {
        finishInitialization(steps)
        leader.primaryMesh.readRoots(after: index) { [weak self] outcome in
            guard let self else { return }

            if case .success(let (roots, next)) = outcome, next > index {
                return adopt(roots, index: next)
            }
            leader.runAfter(Self.retryDelay, owner: self) { $0.finishAdoption([], index: index) }
        }
    }

    /// Returns the commands that update the configuration. The CA keeps using the primary's root.
    func secondaryUpdate(to next: CAConfiguration) throws(CryptoError) -> [ConnectCommand] {
        let provider = try ConsulCAProvider(next, isPrimary: false, leader.identity.release)
        guard connect.providerState(provider.id) != nil else {
            throw CryptoError(
                "Error updating secondary datacenter CA config: primary datacenter does not have an active root CA "
                    + "for Connect"
            )
        }

        return [.setConfiguration(next)]
    }
}
