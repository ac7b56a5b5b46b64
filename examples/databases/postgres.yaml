# Postgres with Patroni, which keeps its leader lock in the etcd of etcd.yaml. Deploy both:
#   tepui secret set postgres-password
#   tepui apply -f etcd.yaml && tepui apply -f postgres.yaml
# Clients write to postgresql://postgres@postgres-primary/postgres. The name `postgres` leads to any member, for reads.
#
# A commit waits for one standby, so no acknowledged write is lost with one machine. Members above 3 are read replicas, which
# never become the primary, so a scale-down cannot remove it. Keep at least three.
#
# Patroni has no official image. Build and push one, and put its name below:
#   FROM postgres:19
#   RUN apt-get update && apt-get install -y --no-install-recommends patroni python3-etcd
id: postgres
instances: 3
cpus: 0.5
mem: 512
user: postgres
labels: { TEPUI_MEMBERS: "true" }
networks: [{ name: cluster }]
container:
  # The image of Postgres asks for SIGINT, which Patroni ignores as the first process of a container.
  docker: { image: "example/patroni:19", parameters: [{ key: stop-signal, value: SIGTERM }] }
  volumes: [{ name: postgres, containerPath: /var/lib/postgresql }]
secrets:
  password: { source: postgres-password }
env:
  PATRONI_SUPERUSER_PASSWORD: { secret: password }
  PATRONI_REPLICATION_PASSWORD: { secret: password }
  PATRONI_RESTAPI_PASSWORD: { secret: password }
  PATRONI_RESTAPI_USERNAME: patroni
# The primary needs a standby among the first three, so only one member may be down, however many there are.
upgradeStrategy: { minimumHealthCapacity: 1, maximumOverCapacity: 0 }
taskKillGracePeriodSeconds: 60
# Passes on the primary, and on a standby that has caught up.
healthChecks:
  - protocol: MESOS_HTTP
    port: 8008
    path: /read-only?lag=16MB
    delaySeconds: 1
    intervalSeconds: 3
    maxConsecutiveFailures: 0
cmd: |
  [ "$TEPUI_MEMBER" -gt 3 ] && read_only=true || read_only=false
  cat > /tmp/patroni.yaml <<END
  scope: ${TEPUI_MEMBER_NAME%-*}
  name: $TEPUI_MEMBER_NAME
  etcd3: { hosts: "etcd-1:2379,etcd-2:2379,etcd-3:2379" }
  restapi: { listen: "0.0.0.0:8008", connect_address: "$TEPUI_MEMBER_NAME:8008" }
  tags: { nofailover: $read_only, nosync: $read_only }
  bootstrap:
    initdb: [data-checksums, encoding: UTF8]
    dcs:
      loop_wait: 3
      synchronous_mode: true
      synchronous_mode_strict: true
      postgresql: { use_pg_rewind: true }
  postgresql:
    listen: 0.0.0.0:5432
    connect_address: $TEPUI_MEMBER_NAME:5432
    data_dir: /var/lib/postgresql/pgdata
    pgpass: /tmp/pgpass
    authentication: { superuser: { username: postgres }, replication: { username: replicator } }
    pg_hba: [local all all trust, host all all all scram-sha-256, host replication replicator all scram-sha-256]
  END
  exec patroni /tmp/patroni.yaml
---
# Sends each connection to the primary, and closes the connections to a former one.
id: postgres-primary
instances: 2
cpus: 0.1
mem: 128
networks: [{ name: cluster }]
container:
  docker: { image: "haproxy:3.4" }
# Passes while there is a primary.
healthChecks:
  - protocol: MESOS_HTTP
    port: 8008
    path: /health
    delaySeconds: 1
    intervalSeconds: 1
    maxConsecutiveFailures: 0
configs:
  - containerPath: /usr/local/etc/haproxy/haproxy.cfg
    content: |
      global
        maxconn 1000
      resolvers cluster
        parse-resolv-conf
      defaults
        timeout connect 3s
        timeout check 3s
        timeout client 24d
        timeout server 24d
        option tcpka
      listen primary
        bind :5432
        option httpchk OPTIONS /primary
        default-server check port 8008 inter 1s fall 3 rise 1 on-marked-down shutdown-sessions resolvers cluster init-addr none
        server postgres-1 postgres-1:5432
        server postgres-2 postgres-2:5432
        server postgres-3 postgres-3:5432
      frontend health
        mode http
        bind :8008
        monitor-uri /health
        monitor fail unless { nbsrv(primary) eq 1 }
