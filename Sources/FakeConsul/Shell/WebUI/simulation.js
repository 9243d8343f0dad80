// Client for the control API, /sim/v1/.

const sleep = (seconds) => new Promise((done) => setTimeout(done, seconds * 1000));

// A simulation that was started with -sim-token needs that token.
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
    throw new Error("The simulation can't be reached. Retrying every second.");
  }

  if (response.ok) {
    return response;
  }

  const error = new Error(await response.text());
  error.needsToken = response.status === 403;
  throw error;
}

export async function callAPI(method, path, value) {
  const body = value instanceof Blob || value === undefined ? value : JSON.stringify(value);
  return (await request(method, path, body)).json();
}

async function readEvents(response, show) {
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  for (let buffer = ""; ; ) {
    const { done, value } = await reader.read();
    if (done) {
      return;
    }

    const events = (buffer + value).split("\n\n");
    buffer = events.pop();
    for (const event of events) {
      show(JSON.parse(event.slice("data: ".length)));
    }
  }
}

// Passes each cluster update to `show`. While disconnected, passes the error to `fail` and retries.
export async function watch(show, fail) {
  for (;;) {
    try {
      await readEvents(await request("GET", "live"), show);
      fail(new Error("The simulation has stopped."));
    } catch (error) {
      fail(
        error instanceof TypeError
          ? new Error("The connection to the simulation was lost.")
          : error,
      );
    }

    await sleep(1);
  }
}
