// SPDX-License-Identifier: MIT

/// Finds and hides the secrets in configurations and other documents.
extension SecretFilter {
    mutating func addAll(of configuration: AgentConfiguration) {
        add(configuration.acl.tokens.initialManagement)
        addAll(in: ConfigurationRecord(configuration).settings)
    }

    /// Adds the values of all fields that hold credentials, and the credentials inside other texts.
    package mutating func addAll(in document: JSONValue) {
        for secret in TokenMask.secrets(in: document) {
            add(secret)
        }

        _ = document.mappingTexts { name, text in
            addAll(inText: text)
            if CredentialSyntax.namesCredential(name), !text.hasPrefix("$") {
                add(text)
            }
            return text
        }
    }

    /// Returns a report's data without secrets.
    package func hide(in document: JSONValue) -> JSONValue {
        document.mappingTexts { name, text in
            CredentialSyntax.namesCredential(name) && !text.isEmpty ? "<hidden>" : hide(in: text, shortensIDs: false)
        }
    }
}

extension JSONValue {
    /// Returns the value with each string transformed. The closure also gets the name of the string's field.
    package func mappingTexts(named name: String = "", _ transform: (String, String) -> String) -> JSONValue {
        switch self {
        case .string(let text): .string(transform(name, text))
        case .array(let elements): .array(elements.map { $0.mappingTexts(named: name, transform) })
        case .object(let members): .object(members.map { ($0.name, $0.value.mappingTexts(named: $0.name, transform)) })
        default: self
        }
    }
}
