// Requests to the HTTP API of a Consul agent.

const pause = (seconds) => new Promise((done) => setTimeout(done, seconds * 1000));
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
        headers: this.headers(),
        cache: "no-store",
        // Consul redirects a/../b to b. Following would change the wrong key.
        redirect: "manual",
        signal: AbortSignal.any(signal ? [signal, limit] : [limit]),
      });

      text = await response.text();
    } catch {
      throw new Error(limit.aborted ? "The agent does not answer." : "The agent can't be reached.");
    }

    if (response.type === "opaqueredirect") {
      throw new Error("Consul's HTTP API can't address this name.");
    }

    const { ok, status } = response;
    const isMissing = status === 404 && !text;
    if (!ok && !isMissing) {
      throw Object.assign(new Error(text || `HTTP status ${status}`), {
        isRefusal: status === 401 || status === 403,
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

  // Passes every answer to `show` until `signal` aborts. Blocking queries report changes at once.
  async watch(path, { query, signal, show, fail }) {
    let index = 0;
    let failures = 0;
    while (!signal.aborted) {
      if (document.hidden) {
        await becomeVisible();
      }

      try {
        const blocking = index ? { query: { ...query, index, wait: "5s" }, timeout: 7 } : { query };
        const answer = await this.request("GET", path, { ...blocking, signal });
        show(answer);
        failures = 0;
        index = answer.index < index ? 0 : answer.index;

        // Large answers are fetched less often, and those without an index are polled.
        await pause(index ? 0.3 + answer.text.length / 1e6 : 2);
      } catch (error) {
        if (signal.aborted) {
          return;
        }

        // A blocking query hangs if the clock is paused, so only the failure of a plain one counts.
        if (!index) {
          fail(error);
          failures += 1;
          await pause(Math.min(failures, 5));
        }

        index = 0;
      }
    }
  }
}
