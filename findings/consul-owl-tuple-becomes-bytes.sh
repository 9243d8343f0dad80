#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# consul-owl 0.0.6: watching a tuple setting replaces it with the character codes of its JSON.
#
# The first load parses a tuple as JSON, but the watch calls tuple() on the raw bytes. So the ports [80,443] become
# (91, 56, 48, ...) as soon as a callback is added, without a change in Consul and without an error.
#
# Exits with 1 if that no longer happens.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -r "$folder"' EXIT
python3 -m venv "$folder/venv"
"$folder/venv/bin/pip" install --quiet "consul-owl==0.0.6" "python-consul==1.1.0" "gevent==24.11.1"
"$folder/venv/bin/python" << 'END'
from owl.gevent.options import DynamicPatch

import base64
import json
import sys

from gevent.event import Event
from gevent.pywsgi import WSGIServer

VALUE = b"[80,443]"


def agent(request, respond):
    if "index=" in request["QUERY_STRING"]:
        Event().wait()
    respond("200 OK", [("X-Consul-Index", "1")])
    return [json.dumps([{"Key": "app/ports", "Value": base64.b64encode(VALUE).decode()}]).encode()]


class Settings:
    __base_key__ = "app"
    ports = (8080,)


server = WSGIServer(("127.0.0.1", 0), agent, log=None)
server.start()
settings, changed = Settings(), Event()
patch = DynamicPatch(settings, consul_port=server.server_port)
before = settings.ports
patch.add_change_callback("ports", callback_handler=lambda *_: changed.set())
changed.wait(10)
print("Loaded:", before, "Watched:", settings.ports)
sys.exit((before, settings.ports) != ([80, 443], tuple(VALUE)))
END
