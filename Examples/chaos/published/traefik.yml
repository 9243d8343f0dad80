global: { checkNewVersion: false, sendAnonymousUsage: false }
entryPoints:
  web: { address: ":${PORT}" }
providers:
  consulCatalog:
    endpoint: { address: "${CONSUL_HTTP_ADDR}", token: "${CONSUL_HTTP_TOKEN}" }
    exposedByDefault: false
    refreshInterval: ${REFRESH}
