# SPDX-License-Identifier: MIT
"""A small Consul client and an HTTP server, for the example programs."""

import http.client
import http.server
import json
import os
import threading

BUG = os.environ.get("BUG")
HOST = os.environ.get("HOST", "127.0.0.1")
PORT = int(os.environ.get("PORT", 8080))


def send(address, method, path, body=None, timeout=2):
    """Returns the headers and the body of a successful response, or raises OSError."""
    connection = http.client.HTTPConnection(address, timeout=timeout)
    try:
        connection.request(method, path, body)
        response = connection.getresponse()
        text = response.read().decode()
    except http.client.HTTPException as error:
        raise OSError(repr(error)) from error
    finally:
        connection.close()

    if response.status != 200:
        kind = FileNotFoundError if response.status == 404 else OSError
        raise kind(f"{response.status} {text}")
    return response.headers, text


def consul(method, path, body=None, timeout=2):
    """Returns the result of a request to the local agent, and its index."""
    address = os.environ["CONSUL_HTTP_ADDR"]
    headers, text = send(address, method, "/v1/" + path, body and json.dumps(body), timeout)
    return json.loads(text or "null"), int(headers.get("X-Consul-Index", 0))


def serve(respond):
    """Serves GET requests in the background. `respond` maps a path to a status and a text."""

    class Handler(http.server.BaseHTTPRequestHandler):
        wbufsize = -1

        def do_GET(self):
            status, text = respond(self.path)
            self.send_response_only(status)
            self.send_header("Content-Length", len(text.encode()))
            self.end_headers()
            self.wfile.write(text.encode())

    server = http.server.ThreadingHTTPServer((HOST, PORT), Handler)
    threading.Thread(target=server.serve_forever, args=[None], daemon=True).start()
