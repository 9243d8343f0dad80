#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# python-consul 0.7.1 as Debian 12 packages it: a service can be registered, but not deregistered.
#
# The library sends the deregistration as GET, and Consul responds with 405. The call returns False instead of raising an
# error, and the service stays. Debian's Patroni 3.0.2 uses this package for register_service. Seen with Consul 1.7.3:
#
#     register: True, deregister: False, services: ['web']
#
# Needs Debian 12 and micromamba. Exits with 1 if the service is removed.
set -euo pipefail
folder=$(mktemp -d)
trap 'kill $(jobs -p) 2> /dev/null; wait; rm -r "$folder"' EXIT
cd "$folder"

apt-get download -qq python3-consul=0.7.1-2 2> /dev/null
dpkg-deb -x python3-consul_*.deb .
python3 -m venv venv
venv/bin/pip install --quiet "requests==2.32.5" "six==1.16.0"
micromamba create --quiet --yes --prefix "$folder/agent" --channel conda-forge consul=1.7.3

agent/bin/consul agent -dev -hcl 'disable_update_check = true' \
    -hcl 'ports { http = 18500, server = 18300, serf_lan = 18301, serf_wan = -1, dns = -1, grpc = -1 }' > log &
curl --silent --retry 20 --retry-connrefused --retry-delay 1 127.0.0.1:18500/v1/status/leader > /dev/null

CONSUL_HTTP_ADDR=127.0.0.1:18500 PYTHONPATH=usr/lib/python3/dist-packages venv/bin/python << 'END'
import sys

import consul

agent = consul.Consul().agent
registered = agent.service.register("web")
deregistered = agent.service.deregister("web")
services = list(agent.services())
print("python-consul", consul.__version__)
print(f"register: {registered}, deregister: {deregistered}, services: {services}")
sys.exit(services != ["web"])
END
