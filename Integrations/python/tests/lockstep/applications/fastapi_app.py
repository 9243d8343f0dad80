# SPDX-License-Identifier: MIT
import election
import uvicorn
from fastapi import FastAPI
from prometheus_client import Counter

REQUESTS = Counter("requests", "The number of requests.")

app = FastAPI()


@app.get("/")
def status() -> dict[str, bool]:
    REQUESTS.inc()
    return {"leader": election.is_leader()}


if __name__ == "__main__":
    election.start()
    uvicorn.run(app, host="0.0.0.0")
