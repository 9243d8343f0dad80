// Requests to the simulation's own API, /sim/v1/.

const pause = (seconds) => new Promise((done) => setTimeout(done, seconds * 1000));

// A simulation that other machines can reach needs a token.
export const headers = () => {
  const token = sessionStorage.getItem("sim-token");
  return token ? { "X-Sim-Token": token } : {};
};

async function request(method, path, body) {
  let response;
  try {
    response = await fetch(`/sim/v1/${path}`, {
      method,
      body,
      headers: headers(),
      cache: "no-store",
    });
  } catch {
    throw new Error("The simulation can't be reached. The page tries again every second.");
  }

  if (response.ok) {
    return response;
  }

  const error = new Error(await response.text());
  error.needsToken = response.status === 403;
  throw error;
}

export async function ask(method, path, value) {
  const body = value instanceof Blob || value === undefined ? value : JSON.stringify(value);
  return (await request(method, path, body)).json();
}

async function readEvents(response, show) {
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = ""; ; ) {
    const { done, value } = await reader.read();
    if (done) {
      return;
    }

    const events = (rest + value).split("\n\n");
    rest = events.pop();
    for (const event of events) {
      show(JSON.parse(event.slice("data: ".length)));
    }
  }
}

// Passes all news of the cluster to `show`, and the reason to `fail` while there is no connection.
export async function watch(show, fail) {
  for (;;) {
    try {
      await readEvents(await request("GET", "live"), show);
      fail(new Error("The simulation has ended."));
    } catch (error) {
      fail(
        error instanceof TypeError ? new Error("The connection to the simulation broke.") : error,
      );
    }

    await pause(1);
  }
}
