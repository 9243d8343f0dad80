#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# FoundationNetworking, Swift 6.3.1 on Linux: URLSession keeps a CPU busy while it waits for the first response on a connection.
#
# It starts to watch whether the socket is writable while libcurl connects, and doesn't stop when libcurl only waits for the
# response. The next request on the same connection sleeps. The server here takes two seconds for each response.
#
# Seen: "first request: mostly busy" and "second request: mostly asleep". Exits with 1 if that changes.
set -euo pipefail
folder=$(mktemp -d)
trap 'kill "${server:-}" 2> /dev/null; rm -r "$folder"' EXIT
cd "$folder"

cat > server.py << 'END'
import http.server, time

class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        time.sleep(2)
        self.send_response(204)
        self.end_headers()

server = http.server.HTTPServer(("127.0.0.1", 0), Handler)
print(server.server_port, flush=True)
server.serve_forever()
END
cat > main.swift << 'END'
import Foundation
import FoundationNetworking

let url = URL(string: "http://127.0.0.1:\(CommandLine.arguments[1])/")!
for name in ["first", "second"] {
    let start = clock()
    _ = try await URLSession.shared.data(from: url)
    let seconds = Double(clock() - start) / Double(CLOCKS_PER_SEC)
    print("\(name) request: mostly \(seconds > 0.3 ? "busy" : "asleep")")
}
END

python3 server.py > port 2> /dev/null &
server=$!
swiftc main.swift -o client
swift --version 2> /dev/null | head -n 1
./client "$(cat port)" | tee output
[ "$(cat output)" = $'first request: mostly busy\nsecond request: mostly asleep' ]
