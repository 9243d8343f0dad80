// SPDX-License-Identifier: MIT

/// Server-side validation of nodes and services (`consul agent/consul/catalog_endpoint.go`, `nodePreApply`).
enum CatalogRules {
    static func validationError(ofNode name: String, id: String) -> String? {
        guard !name.isEmpty else { return "Must provide node" }
        guard !id.isEmpty else { return nil }

        do {
            _ = try UUIDText.parse(id)
            return nil
        } catch {
            return "Bad node ID: \(error.message)"
        }
    }

    /// Fills in a missing ID. Returns Consul's error for the service, or nil if it is valid.
    static func normalizeAndValidate(_ service: inout NodeService, _ release: ConsulRelease) -> String? {
        let messages = service.validationErrors(release)
        if !messages.isEmpty {
            return GoMultiError.text(messages)
        }

        if service.id.isEmpty, service.name.isEmpty, release.has(.serviceNameRequired) {
            return
                "service name (Service.Service) is required; both Service ID (Service.ID) and Service Name cannot be "
                + "empty"
        }

        if service.id.isEmpty {
            service.id = service.name
        }
        if !service.id.isEmpty && service.name.isEmpty {
            return "Must provide service name (Service.Service) when service ID is provided"
        }

        return ["0.0.0.0", "::", "[::]"].contains(service.address) ? "Invalid service address" : nil
    }
}
