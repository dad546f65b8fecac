# /etc/patroni/config.yml: one of three Postgres servers for the index. See docs/operating/storage-cluster.md.
scope: ionosphere
name: @NAME@

etcd3:
  hosts: [@ADDRESS1@:2379, @ADDRESS2@:2379, @ADDRESS3@:2379]
  protocol: https
  cacert: @TLS@/ca.crt
  cert: @TLS@/machine.crt
  key: @TLS@/postgres.key

restapi:
  listen: @ADDRESS@:8008
  connect_address: @ADDRESS@:8008
  cafile: @TLS@/ca.crt
  certfile: @TLS@/machine.crt
  keyfile: @TLS@/postgres.key
  # Anyone may ask who leads. Changes need a certificate.
  verify_client: optional

ctl:
  cacert: @TLS@/ca.crt
  certfile: @TLS@/machine.crt
  keyfile: @TLS@/postgres.key

bootstrap:
  # Read once. Later `patronictl edit-config` changes these.
  dcs:
    # A commit is acknowledged only when a standby has synced it, and only that standby can become the leader.
    synchronous_mode: true
    synchronous_mode_strict: true
    # Seconds. `ttl` is Patroni's least, and has to exceed `loop_wait` and twice `retry_timeout`.
    ttl: 20
    loop_wait: 3
    retry_timeout: 8
    # A crashed Postgres is replaced at once, without waiting for its recovery.
    master_start_timeout: 0
    postgresql:
      use_pg_rewind: true
      parameters:
        # A standby that stays away must not fill the leader's disk.
        max_slot_wal_keep_size: 4GB
  initdb: [data-checksums, {encoding: UTF8}, {locale: C}]
  post_bootstrap: psql --no-psqlrc --set ON_ERROR_STOP=1 --file @ROOT@/etc/patroni/bootstrap.sql

postgresql:
  # Debian's own server has 5432.
  listen: @ADDRESS@:5433
  connect_address: @ADDRESS@:5433
  bin_dir: @POSTGRES@
  data_dir: @ROOT@/var/lib/postgresql/ionosphere
  pgpass: @ROOT@/var/lib/postgresql/ionosphere.pgpass
  # Otherwise a new standby waits minutes for a checkpoint.
  basebackup: {checkpoint: fast}
  authentication:
    superuser: {username: postgres, password: "@POSTGRES_PASSWORD@", sslmode: verify-full, sslrootcert: @TLS@/ca.crt}
    replication: {username: replicator, password: "@REPLICATOR_PASSWORD@", sslmode: verify-full, sslrootcert: @TLS@/ca.crt}
  parameters:
    password_encryption: scram-sha-256
    ssl: "on"
    ssl_cert_file: @TLS@/machine.crt
    ssl_key_file: @TLS@/postgres.key
    unix_socket_directories: ""
  pg_hba:
    - hostssl indexer indexer all scram-sha-256
    - hostssl all postgres,replicator all scram-sha-256
    - hostssl replication replicator all scram-sha-256

# A leader that is cut off has no standby, and so acknowledges nothing.
watchdog:
  mode: "off"
