// Requests to the HTTP API of a Consul agent.

const sleep = (seconds) => new Promise((done) => setTimeout(done, seconds * 1000));
const becomeVisible = () =>
  new Promise((done) => document.addEventListener("visibilitychange", done, { once: true }));

// JavaScript would round 64-bit numbers such as flags, so they become strings.
const parse = (text) => JSON.parse(text.replace(/("\w+": ?)(\d{16,})/g, '$1"$2"'));

export class Consul {
  constructor({ base, headers, datacenter }) {
    Object.assign(this, { base, headers, datacenter });
  }

  url(path, query = {}) {
    const parameters = new URLSearchParams(
      this.datacenter ? { ...query, dc: this.datacenter } : query,
    );
    return this.base + path + (parameters.size ? `?${parameters}` : "");
  }

  async request(method, path, { query, body, signal, timeout = 10 } = {}) {
    const limit = AbortSignal.timeout(timeout * 1000);
    let response;
    let text;
    try {
      response = await fetch(this.url(path, query), {
        method,
        body,
        // The journal omits the reads that have this header.
        headers: { ...this.headers(), "X-Sim-Web-UI": "true" },
        cache: "no-store",
        // Consul redirects a/../b to b. Following the redirect would change the wrong key.
        redirect: "manual",
        signal: AbortSignal.any(signal ? [signal, limit] : [limit]),
      });

      text = await response.text();
    } catch {
      throw new Error(
        limit.aborted ? "The agent is not responding." : "The agent can't be reached.",
      );
    }

    if (response.type === "opaqueredirect") {
      throw new Error("Consul's HTTP API can't address this name.");
    }

    const { ok, status } = response;
    const isMissing = status === 404 && !text;
    if (!ok && !isMissing) {
      throw Object.assign(new Error(text || `HTTP status ${status}`), {
        isDenied: status === 401 || status === 403,
      });
    }

    return {
      data: text ? parse(text) : null,
      text,
      time: new Date(),
      index: Number(response.headers.get("X-Consul-Index")),
      isFiltered: response.headers.get("X-Consul-Results-Filtered-By-ACLs") === "true",
      defaultPolicy: response.headers.get("X-Consul-Default-ACL-Policy"),
    };
  }

  // Passes every response to `show` until `signal` aborts. Uses blocking queries, so changes arrive
  // immediately.
  async watch(path, { query, signal, show, fail }) {
    let index = 0;
    let failures = 0;
    while (!signal.aborted) {
      if (document.hidden) {
        await becomeVisible();
      }

      try {
        const blocking = index ? { query: { ...query, index, wait: "5s" }, timeout: 7 } : { query };
        const response = await this.request("GET", path, { ...blocking, signal });
        show(response);
        failures = 0;
        index = response.index < index ? 0 : response.index;

        // Large responses are fetched less often, and those without an index are polled.
        await sleep(index ? 0.3 + response.text.length / 1e6 : 2);
      } catch (error) {
        if (signal.aborted) {
          return;
        }

        // A blocking query hangs while the clock is paused, so only report failures of non-blocking
        // requests.
        if (!index) {
          fail(error);
          failures += 1;
          await sleep(Math.min(failures, 5));
        }

        index = 0;
      }
    }
  }
}
