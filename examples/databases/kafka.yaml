# Kafka in KRaft mode. Deploy it with `tepui apply -f kafka.yaml`; clients bootstrap from kafka:9092.
# Members 1 to 3 are controllers and brokers, and further members are only brokers, so keep at least three.
# It has neither TLS nor authentication, so keep it in a namespace.
#
# Kafka moves no partitions by itself. Before a scale-down, move them off the highest brokers with
# kafka-reassign-partitions.sh. A replaced member copies its partitions again without help.
id: kafka
instances: 3
cpus: 0.5
mem: 1024
labels: { TEPUI_MEMBERS: "true" }
networks: [{ name: cluster }]
container:
  docker: { image: "apache/kafka:4.4.0" }
  volumes: [{ name: kafka, containerPath: /var/lib/kafka/data }]
env:
  # Give each cluster its own: kafka-storage.sh random-uuid
  CLUSTER_ID: hJ3kq0T1RsyVb8mXw2LcAg
  KAFKA_HEAP_OPTS: -Xmx384m
# With three copies and min.insync.replicas=2, only one broker may be down, however many there are.
upgradeStrategy: { minimumHealthCapacity: 1, maximumOverCapacity: 0 }
taskKillGracePeriodSeconds: 60
healthChecks:
  - protocol: COMMAND
    command: { value: test -e /tmp/in-sync && nc -w 2 127.0.0.1 9092 < /dev/null }
    delaySeconds: 1
    intervalSeconds: 3
    maxConsecutiveFailures: 0
cmd: |
  set -e
  PATH=/opt/kafka/bin:$PATH
  service=${TEPUI_MEMBER_NAME%-*}
  roles=broker
  listeners=PLAINTEXT://:9092
  if [ "$TEPUI_MEMBER" -le 3 ]; then roles=$roles,controller listeners=$listeners,CONTROLLER://:9093; fi
  cat > /tmp/server.properties <<END
  node.id=$TEPUI_MEMBER
  process.roles=$roles
  listeners=$listeners
  advertised.listeners=PLAINTEXT://$TEPUI_MEMBER_NAME:9092
  controller.listener.names=CONTROLLER
  controller.quorum.voters=1@$service-1:9093,2@$service-2:9093,3@$service-3:9093
  log.dirs=/var/lib/kafka/data/logs
  default.replication.factor=3
  min.insync.replicas=2
  END
  kafka-storage.sh format --ignore-formatted --cluster-id "$CLUSTER_ID" --config /tmp/server.properties

  # The member is ready once it has caught up on all its partitions. Only then does the next one stop.
  listed="([0-9]+,)*${TEPUI_MEMBER}([^0-9]|$)"
  is_in_sync() {
    nc -w 2 127.0.0.1 9092 < /dev/null &&
      lagging=$(kafka-topics.sh --bootstrap-server 127.0.0.1:9092 --describe --under-replicated-partitions) &&
      ! echo "$lagging" | grep -E "Replicas: $listed" | grep -qvE "Isr: $listed"
  }
  (until is_in_sync; do sleep 2; done; touch /tmp/in-sync) &
  exec kafka-server-start.sh /tmp/server.properties
