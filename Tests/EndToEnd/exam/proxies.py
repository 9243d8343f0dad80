# SPDX-License-Identifier: MIT
"""The settings of HAProxy and Traefik for the exam's tests and its benchmark."""

HAPROXY_CONFIGURATION = """\
global
  nbthread 1
  maxconn 100
defaults
  mode http
  timeout connect 1s
  timeout client 10s
  timeout server 10s
frontend front
  bind 127.0.0.1:8080
  default_backend web
  stats enable
  stats uri /stats
backend web
  server-template web 8 _web._tcp.service.consul resolvers consul init-addr none check
resolvers consul
  nameserver dns 127.0.0.1:8600
  accepted_payload_size 8192
"""
HAPROXY_STATE = "http://127.0.0.1:8080/stats;csv"
TRAEFIK = (
    "traefik --global.checknewversion=false --global.sendanonymoususage=false --api.insecure"
    " --entrypoints.traefik.address=127.0.0.1:8080 --entrypoints.web.address=127.0.0.1:8000"
)
TRAEFIK_STATE = "http://127.0.0.1:8080/api/http/services"
