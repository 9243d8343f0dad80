// SPDX-License-Identifier: MIT

// Connects the service to real sockets, a real clock and signals. Only the exam tests this file.

import ConsulExamples
import Foundation

let environment = ProcessInfo.processInfo.environment
let port = environment["PORT"].flatMap { UInt16($0) } ?? 8080
let transport = URLSessionTransport(address: environment["CONSUL_HTTP_ADDR"] ?? "127.0.0.1:8500")
let service = ServiceRegistration("orders", port: Int(port), transport: transport, clock: ContinuousClock())

signal(SIGPIPE, SIG_IGN)
signal(SIGTERM, SIG_IGN)
let termination = DispatchSource.makeSignalSource(signal: SIGTERM)
termination.setEventHandler(handler: service.stop)
termination.activate()

try startHTTPServer(port: port, handler: service.status)
await service.run()
