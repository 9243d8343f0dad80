scope: orders
name: ${REPLICA}
consul: { host: "${CONSUL_HTTP_ADDR}" }
restapi: { listen: "${HOST}:${PORT}" }
watchdog: { mode: "off" }

bootstrap:
  dcs: { ttl: 30, loop_wait: 10, retry_timeout: 10 }
  initdb: [no-sync]

postgresql:
  listen: ${HOST}:5432
  data_dir: ${TMPDIR}/data
  pgpass: ${TMPDIR}/pgpass
  authentication:
    superuser: { username: postgres }
    replication: { username: replicator }
  pg_hba: [host all all all trust, host replication all all trust]
  basebackup: [no-sync]
  parameters:
    fsync: "off"
    shared_buffers: 1MB
    # These keep PostgreSQL's files out of /run and /dev/shm.
    unix_socket_directories: ""
    dynamic_shared_memory_type: mmap
