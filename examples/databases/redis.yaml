# Redis Cluster with three shards. Deploy it with `tepui apply -f redis.yaml`; clients start from redis:6379, in cluster mode.
# It has neither TLS nor authentication, so keep it in a namespace. For a job queue, use redis-queue.yaml.
#
# Each member runs two servers. Members 1 to 3 have the master of one shard on port 6379, and the replica of the next one on
# 6380, so keep at least three. Further members add replicas. The slots are fixed: do not reshard this cluster.
# Redis replicates asynchronously, so a lost machine can take the latest writes with it.
id: redis
instances: 3
cpus: 0.25
mem: 512
labels: { TEPUI_MEMBERS: "true" }
networks: [{ name: cluster }]
container:
  docker: { image: "redis:8.12" }
  volumes: [{ name: redis, containerPath: /data }]
# A failover needs two of the three masters, so only one member may be down, however many there are.
upgradeStrategy: { minimumHealthCapacity: 1, maximumOverCapacity: 0 }
taskKillGracePeriodSeconds: 30
healthChecks:
  - protocol: COMMAND
    command: { value: "test -e /tmp/in-sync && redis-cli cluster info | grep -q state:ok" }
    delaySeconds: 1
    intervalSeconds: 3
    maxConsecutiveFailures: 0
cmd: |
  for port in 6379 6380; do
    mkdir -p /data/$port
    redis-server --port $port --dir /data/$port --protected-mode no --appendonly yes --appendfsync always \
      --cluster-enabled yes --cluster-announce-ip "$TEPUI_MEMBER_ADDRESS" --cluster-node-timeout 5000 \
      --cluster-require-full-coverage no --cluster-migration-barrier 99 --repl-diskless-sync-delay 0 &
    servers="$servers $!"
  done
  # A master exits only when its replicas have caught up.
  trap 'kill $servers; wait; exit' TERM

  cli() { redis-cli -p "$port" "$@" 2> /dev/null; }
  # Brings the server on $port one step closer to its role, and succeeds once it has that role.
  converge() {
    shard=$(((TEPUI_MEMBER - 1 + port - 6379) % 3))
    first=$((shard * 16384 / 3)) last=$(((shard + 1) * 16384 / 3 - 1))
    [ "$TEPUI_MEMBER" -le 3 ] && [ "$port" = 6379 ] && leads=true || leads=false
    # A replaced member has left the IDs of its former servers behind.
    for id in $(cli cluster nodes | grep 'noaddr.*connected$' | cut -d' ' -f1); do cli cluster forget "$id"; done
    case $(cli cluster nodes | grep myself) in
      *" $first-$last") cli cluster info | grep -q slots_ok:16384 ;;
      *slave*)
        cli info replication | grep -q master_link_status:up || return 1
        # This failover loses no write. It keeps the masters on different members.
        if $leads; then cli cluster failover; sleep 1; return 1; fi ;;
      *)
        for n in 1 2 3; do timeout 2 redis-cli -h "${TEPUI_MEMBER_NAME%-*}-$n" cluster meet "$TEPUI_MEMBER_ADDRESS" "$port"; done
        master=$(cli cluster nodes | grep -v fail | grep " $first-$last$" | cut -d' ' -f1)
        if [ -n "$master" ]; then cli cluster replicate "$master"
        elif $leads && [ "$TEPUI_MEMBER_STATE" = new ]; then cli cluster addslotsrange $first $last; fi
        return 1 ;;
    esac
  }
  while kill -0 ${servers% *} && kill -0 ${servers##* }; do
    { port=6379; converge; a=$?; port=6380; converge && [ $a = 0 ]; } > /dev/null && touch /tmp/in-sync
    sleep 1
  done
  exit 1
