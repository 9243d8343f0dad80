// SPDX-License-Identifier: MIT

extension Environment {
    private static let wordsOfConnection: Set<Substring> = [
        "ADDR", "ADDRS", "ADDRESS", "ADDRESSES", "ENDPOINT", "ENDPOINTS", "HOST", "HOSTS", "HOSTNAME", "IP", "PORT",
        "SCHEME", "SERVER", "SERVERS", "TOKEN", "URI", "URL", "URLS",
    ]

    /// Returns true if a variable's name says that it has the address or the token of a Consul.
    ///
    /// Each client has its own names, such as `CONSUL_ADDR`, `PATRONI_CONSUL_HOST` or `TF_VAR_consul_token`.
    package static func namesConsul(_ variable: String) -> Bool {
        let name = variable.prefix { $0 != "=" }.uppercased()
        let words = name.split { !$0.isLetter }
        // Traefik writes the name of its provider as one word.
        let isOfConsul = words.contains("CONSUL") || words.contains("CONSULCATALOG")
        let isOfConnection: Bool = words.last == "AGENT" || words.contains(where: wordsOfConnection.contains)
        return isOfConsul && isOfConnection && !name.hasPrefix("FAKE_CONSUL_")
    }
}
