# One Redis server for job queues, such as those of Sidekiq, Celery and BullMQ, which do not all support Redis Cluster.
# Deploy it with `tepui apply -f redis-queue.yaml`; clients use redis://queue:6379.
# It has neither TLS nor authentication, so keep it in a namespace.
#
# Each acknowledged job is on the disk. The queue has no replica, so it pauses during an update and while its machine is down.
id: queue
cpus: 0.25
mem: 512
networks: [{ name: cluster }]
container:
  docker: { image: "redis:8.12" }
  volumes: [{ name: queue, containerPath: /data }]
# A full queue refuses new jobs and drops none. Half of the memory stays free for rewriting the file.
args:
  [
    redis-server,
    --appendonly,
    "yes",
    --appendfsync,
    always,
    --maxmemory,
    256mb,
    --maxmemory-policy,
    noeviction,
  ]
taskKillGracePeriodSeconds: 30
# The check fails while Redis loads its file.
healthChecks:
  - protocol: COMMAND
    command: { value: redis-cli -e ping }
    delaySeconds: 1
    intervalSeconds: 3
