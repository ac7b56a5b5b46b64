# etcd with three members. Deploy it with `tepui apply -f etcd.yaml`; clients use http://etcd:2379.
# It has neither TLS nor authentication, so keep it in a namespace.
#
# The image has no shell, so you change etcd's own list of members yourself. Until then, etcd refuses a member without data.
# After the loss of member 2's disk:
#   tepui exec etcd-1 -- etcdctl member list
#   tepui exec etcd-1 -- etcdctl member remove ID
#   tepui exec etcd-1 -- etcdctl member add etcd-2 --peer-urls http://etcd-2:2380
#   tepui service update etcd --detach -e ETCD_INITIAL_CLUSTER_STATE=existing
#   tepui service replace etcd --member 2
# To add a member, one at a time, first remove any volume that a former one has left:
#   tepui service update etcd -e ETCD_INITIAL_CLUSTER_STATE=existing -e ETCD_INITIAL_CLUSTER=LIST_WITH_ETCD_4
#   tepui exec etcd-1 -- etcdctl member add etcd-4 --peer-urls http://etcd-4:2380
#   tepui service scale etcd 4
# Afterwards, apply this file again with the new list, so that etcd refuses an empty member as before.
# After a scale-down, run `etcdctl member remove` for each former member, or it still counts toward the quorum.
id: etcd
instances: 3
cpus: 0.25
mem: 256
labels: { TEPUI_MEMBERS: "true", TEPUI_DOCKER_TEMPLATES: "true" }
networks: [{ name: cluster }]
container:
  docker: { image: "registry.k8s.io/etcd:v3.7.5" }
  volumes: [{ name: etcd, containerPath: /data }]
env:
  ETCD_NAME: "etcd-{{.Task.Slot}}"
  ETCD_DATA_DIR: /data/etcd
  ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
  ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
  ETCD_ADVERTISE_CLIENT_URLS: "http://etcd-{{.Task.Slot}}:2379"
  ETCD_PRE_VOTE: "true"
  # Without it, the history of each key grows until the database is full.
  ETCD_AUTO_COMPACTION_RETENTION: 1h
  # A member reads these only while it has no data.
  ETCD_INITIAL_ADVERTISE_PEER_URLS: "http://etcd-{{.Task.Slot}}:2380"
  ETCD_INITIAL_CLUSTER: etcd-1=http://etcd-1:2380,etcd-2=http://etcd-2:2380,etcd-3=http://etcd-3:2380
  ETCD_INITIAL_CLUSTER_STATE: new
taskKillGracePeriodSeconds: 30
# The check needs a quorum. A restart would not bring one back, so it never kills.
healthChecks:
  - protocol: MESOS_HTTP
    port: 2379
    path: /health
    delaySeconds: 1
    intervalSeconds: 3
    maxConsecutiveFailures: 0
