#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# py-consul 1.8.0: a refused connection is not a ConsulException.
#
# The library has an exception for each status of Consul, all below ConsulException. When the agent itself is gone, the
# exception of the library underneath comes through: requests.exceptions.ConnectionError. So a program that catches
# ConsulException survives every error that Consul reports, and crashes when Consul restarts.
#
# Exits with 1 if ConsulException covers this, too.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -r "$folder"' EXIT
python3 -m venv "$folder/venv"
"$folder/venv/bin/pip" install --quiet "py-consul==1.8.0" "requests==2.32.5"
"$folder/venv/bin/python" << 'END'
import socket
import sys
from importlib.metadata import version

import consul

# A port with no listener.
with socket.socket() as free:
    free.bind(("127.0.0.1", 0))
    port = free.getsockname()[1]
print("py-consul", version("py-consul"))
try:
    consul.Consul(host="127.0.0.1", port=port).kv.get("color")
except consul.ConsulException as error:
    sys.exit("ConsulException: %r" % error)
except Exception as error:
    print("%s.%s" % (type(error).__module__, type(error).__qualname__), "is not a ConsulException")
END
