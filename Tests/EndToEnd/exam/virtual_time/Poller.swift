// SPDX-License-Identifier: MIT

// Reads a setting every three seconds, and keeps the last value during an outage.
//
// usage: poller [every-minute | reads-once] [exits-when-stale]
//   every-minute       It reads the setting once a minute.
//   reads-once         It reads the setting only at startup, with retries.
//   exits-when-stale   Bug: it exits after an error if its value is older than 20 seconds.

import Foundation

#if canImport(FoundationNetworking)
import FoundationNetworking
#endif

let environment = ProcessInfo.processInfo.environment
let path = "/v1/kv/app/limit?raw"

@MainActor func log(_ outcome: String) {
    guard let folder = environment["REQUEST_LOGS"], let file = fopen("\(folder)/\(getpid())", "a") else { return }

    fputs("\(Int(Date().timeIntervalSince1970 * 1000)) GET \(path) \(outcome)\n", file)
    fclose(file)
}

/// Returns the setting, which is empty if the key doesn't exist; nil after an error.
@MainActor func readSetting() async -> String? {
    var request = URLRequest(url: URL(string: "http://\(environment["CONSUL_HTTP_ADDR"]!)\(path)")!)
    request.cachePolicy = .reloadIgnoringLocalCacheData
    request.timeoutInterval = 5

    do {
        let (body, response) = try await URLSession.shared.data(for: request)
        let status = (response as? HTTPURLResponse)?.statusCode ?? 0
        log(String(status))
        return [200, 404].contains(status) ? String(decoding: body, as: UTF8.self) : nil
    } catch {
        log((error as? URLError)?.code == .timedOut ? "timeout" : "error")
        return nil
    }
}

let options = CommandLine.arguments
var setting: String?
var lastRead = Date()
while true {
    if setting == nil || !options.contains("reads-once") {
        if let value = await readSetting() {
            setting = value
            lastRead = Date()
        } else if options.contains("exits-when-stale"), Date().timeIntervalSince(lastRead) > 20 {
            print("The setting is stale.")
            exit(1)
        }
    }

    try await Task.sleep(for: .seconds(options.contains("every-minute") ? 60 : 3))
}
