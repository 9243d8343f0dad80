#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Prometheus 2.42.0 as Debian 12 packages it: Consul service discovery is missing.
#
# Debian builds it without the discoveries whose libraries it does not package. A valid configuration is rejected as if
# the name were misspelt: "field consul_sd_configs not found in type config.ScrapeConfig". The official builds accept the
# same file. So alerts and targets that depend on Consul need Prometheus from elsewhere, for example its container image.
#
# Needs Debian 12. Exits with 1 if the package accepts the file.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -r "$folder"' EXIT
cd "$folder"

apt-get download -qq prometheus=2.42.0* 2> /dev/null
dpkg-deb -x prometheus_*.deb .
cat > prometheus.yml << 'END'
scrape_configs:
  - job_name: services
    consul_sd_configs:
      - server: localhost:8500
END
usr/bin/promtool --version | head -n 1
status=0
usr/bin/promtool check config prometheus.yml > log 2>&1 || status=$?
cat log
[ "$status" != 0 ] && grep -q "consul_sd_configs not found" log
