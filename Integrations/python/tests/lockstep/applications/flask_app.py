# SPDX-License-Identifier: MIT
import election
from flask import Flask

app = Flask(__name__)


@app.get("/")
def status():
    return {"leader": election.is_leader()}


if __name__ == "__main__":
    election.start()
    app.run("0.0.0.0", 8000)
