// SPDX-License-Identifier: MIT
// A web server that keeps itself registered, with an HTTP check on its own port.
//
// usage: node server.mjs [forgets-check]
//   forgets-check   Bug: only the first registration includes the check.

import { once } from "node:events";
import { appendFileSync } from "node:fs";
import { createServer } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";

const { CONSUL_HTTP_ADDR, PORT, REPLICA = "1", REQUEST_LOGS } = process.env;

function log(method, path, outcome) {
  if (REQUEST_LOGS) {
    const line = `${Date.now()} ${method} ${path} ${outcome}\n`;
    appendFileSync(`${REQUEST_LOGS}/${process.pid}`, line);
  }
}

/** Returns the status of the response, or undefined if there is none. */
async function send(method, path, body) {
  try {
    const response = await fetch(`http://${CONSUL_HTTP_ADDR}${path}`, {
      method,
      body: JSON.stringify(body),
      signal: AbortSignal.timeout(5000),
    });
    await response.text();
    log(method, path, response.status);
    return response.status;
  } catch (error) {
    log(method, path, error.name === "TimeoutError" ? "timeout" : "error");
  }
}

const service = {
  ID: `web-${REPLICA.replace("replica-", "")}`,
  Name: "web",
  Port: Number(PORT),
  Check: { HTTP: `http://127.0.0.1:${PORT}/health`, Interval: "5s" },
};

const server = createServer((request, response) => response.end("ok\n"));
await once(server.listen(service.Port, "127.0.0.1"), "listening");

let isRegistered = false;
while (true) {
  if (isRegistered) {
    isRegistered = (await send("GET", `/v1/agent/service/${service.ID}`)) !== 404;
  }
  if (!isRegistered) {
    isRegistered = (await send("PUT", "/v1/agent/service/register", service)) === 200;
  }
  if (isRegistered && process.argv.includes("forgets-check")) {
    delete service.Check;
  }

  await sleep(3000);
}
