import type { Case } from "../case.ts";

/** Each case starts and leaves the swarm, as test suites do. */
function inSwarm(script: string): string {
  return `
    docker swarm init --advertise-addr $API_HOST | grep -c 'Swarm initialized\\|--token SWMTKN'
    trap 'docker service ls -q | xargs -r docker service rm > /dev/null; docker swarm leave --force' EXIT
    create() { docker service create --quiet --no-resolve-image --stop-grace-period 0s "$@" > /dev/null; }
    states() { docker service ps --format '{{.CurrentState}}' $1 | cut -d' ' -f1; }
    await() { until "$@" > /dev/null 2>&1; do sleep 0.2; done; }
    ${script}`;
}

export const cases: readonly Case[] = [
  {
    name: "setup scripts can start a swarm and read its tokens",
    script: inSwarm(`
      docker info -f '{{.Swarm.LocalNodeState}} {{.Swarm.ControlAvailable}}'
      docker swarm join-token -q worker | cut -c1-9
      docker swarm join-token --rotate manager | grep -c 'docker swarm join --token'
      docker swarm update --task-history-limit 3
      docker node inspect self -f '{{.ManagerStatus.Leader}}'`),
  },
  {
    name: "restart policies end a service's restarts",
    script: inSwarm(`
      service() {
        name=$1 code=$2; shift 2
        create -d --name $name --restart-delay 1s --mount source=runs,target=/runs "$@" busybox sh -c "echo >> /runs/$name; exit $code"
      }
      docker run --rm -v runs:/runs busybox true
      service migration 0 --restart-condition on-failure
      service once 3 --restart-condition none
      service retried 3 --restart-condition on-failure --restart-max-attempts 2
      service clock 0
      # By the fifth run of the clock, the others would have run again.
      docker run --rm -v runs:/runs -w /runs busybox sh -c 'touch clock; until [ $(wc -l < clock) -ge 5 ]; do sleep 0.2; done
        wc -l migration once retried'
      for name in migration once retried; do states $name | head -1; done
      docker service ls -f name=migration --format '{{.Replicas}}'
      docker ps -a -f name=once --format '{{.Status}}' | cut -d' ' -f1,2`),
  },
  {
    name: "jobs run to completion, and again after an update",
    script: inSwarm(`
      create --name batch --mode replicated-job --replicas 3 --max-concurrent 2 busybox echo done
      docker service ls -f name=batch --format '{{.Mode}} {{.Replicas}}'
      states batch
      docker service logs --raw batch | grep -c '^done'
      before=$(docker service ps -q batch | sort)
      docker service update --quiet --no-resolve-image batch
      docker service inspect batch -f '{{.JobStatus.JobIteration.Index}} {{json .Spec.Mode}}'
      [ "$(docker service ps -q batch | sort)" != "$before" ] && echo ran again
      create --name each --mode global-job --constraint node.id==$(docker info -f '{{.Swarm.NodeID}}') busybox true
      docker service ls -f name=each --format '{{.Mode}}'
      states each`),
  },
  {
    name: "a service's task is a container",
    script: inSwarm(`
      create -d --name web --env MODE=test --container-label tier=front --restart-delay 1s \\
        busybox sh -c 'trap "echo reloaded" HUP; echo started; while :; do sleep 0.1; done'
      current() { docker ps -q -f label=com.docker.swarm.service.name=web | grep .; }
      await current; id=$(current)
      docker ps --format '{{.Names}} {{.Image}} {{.State}} {{.Label "tier"}}' | sed -E 's/[a-z0-9]{25}/TASK/'
      docker ps -q -f is-task=false
      docker exec $id sh -c 'echo $MODE; exit 3'; echo $?
      docker inspect $id -f '{{.State.Status}} {{.Path}} {{index .Config.Labels "com.docker.swarm.service.name"}}'
      is_running() { states web | grep Running; }; await is_running
      docker inspect $(docker service ps -q web) -f '{{.Status.ContainerStatus.ContainerID}}' | grep -c ^$id
      echo copied > note; docker cp -q note $id:/note; docker cp $id:/note - | tar xO
      logged() { docker logs $id | grep $1; }
      await logged started; docker kill -s HUP $id; await logged reloaded; docker logs $id | grep -x 'started\\|reloaded'
      docker top $id -o pid,comm | grep -c ' sh$' | sed 's/[1-9]/some/'
      docker stop $id
      is_replaced() { current | grep -v $id; }; await is_replaced; echo replaced`),
  },
  {
    name: "the settings of a service's container take effect",
    script: inSwarm(`
      create -d --name set --hostname box --workdir /tmp --user 1000:1001 --group 1002 --host db:192.0.2.1 --dns-search example.test \\
        --sysctl net.core.somaxconn=77 --ulimit nofile=500:600 --cap-drop ALL --read-only --init --tty \\
        --mount type=tmpfs,target=/scratch,tmpfs-size=1m --health-cmd true --health-interval 1s --entrypoint sleep busybox 100
      current() { docker ps -q -f name=set -f health=healthy | grep .; }; await current
      docker exec $(current) sh -c 'hostname; pwd; id -G; grep -w db /etc/hosts | xargs; grep -c example.test /etc/resolv.conf
        cat /proc/sys/net/core/somaxconn; grep files /proc/1/limits | xargs; grep CapBnd /proc/1/status; touch /tmp/file 2>&1
        grep -c init /proc/1/comm; readlink /proc/1/fd/0 | cut -c1-8; df -k /scratch | tail -1 | xargs'`),
  },
  {
    name: "a service keeps the spec that was sent, and every update raises its version",
    script: inSwarm(`
      create -d --name idle --replicas 0 --restart-condition on-failure --restart-max-attempts 3 --restart-window 1m \\
        --update-delay 10s --update-failure-action continue --update-max-failure-ratio 0.5 --log-driver syslog --log-opt tag=idle \\
        --placement-pref spread=node.labels.rack busybox 2> /dev/null
      docker service inspect idle -f '{{with .Spec}}{{json .UpdateConfig}}{{with .TaskTemplate}}
        {{json .RestartPolicy}} {{json .LogDriver}} {{json .Placement.Preferences}}{{end}}{{end}}'
      version() { docker service inspect idle -f '{{.Version.Index}}'; }
      before=$(version); docker service update -d --no-resolve-image idle 2> /dev/null
      [ $(version) -gt $before ] && echo raised`),
  },
];
