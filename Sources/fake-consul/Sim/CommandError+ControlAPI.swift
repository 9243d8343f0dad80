// SPDX-License-Identifier: MIT

import FakeConsul

extension CommandError {
    /// Explains an error response to a request for the control API, which may have reached another program.
    init(_ response: ConsulResponse, fromControlAddress address: String) {
        let advice = "Set CONSUL_SIM_ADDR to the address that `fake-consul agent` printed at startup."
        // Every error of the control API has a reason. These are Consul's responses to an unknown path.
        if response.status == 404, response.text.contains("not a recognized HTTP API endpoint") {
            self.init("\(address) is an agent, not the simulation. " + advice)
        } else if response.text.trimmed.isEmpty || response.text.hasPrefix("Invalid URL path") {
            self.init("\(address) is not a control address: it responded with status \(response.status). " + advice)
        } else {
            self.init("Simulation at \(address): \(response.text)")
        }
    }
}
