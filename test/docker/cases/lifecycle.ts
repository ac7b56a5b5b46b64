import type { Case } from "../case.ts";

/** Prints a container's events since `$since`, without those that depend on how it was attached. */
const EVENTS = `events() {
  docker events --since "$since" --until "$(date +%s.%N)" -f "label=case=$1" -f type=container \\
    --format '{{.Action}} {{.Actor.Attributes.name}} {{index .Actor.Attributes "signal"}}{{index .Actor.Attributes "exitCode"}}'
}
since=$(date +%s.%N)`;

export const cases: Case[] = [
  {
    name: "a command that cannot be started gives 125, 126 or 127",
    script: `
      for command in nope /etc /no/pe; do docker run --rm busybox $command 2> /dev/null; echo $?; done
      docker run --rm -u nobody-here busybox true 2> /dev/null; echo $?
      docker run --name unstartable busybox nope 2>&1 | grep -o 'exec: "nope": executable file not found in $PATH'
      docker inspect -f '{{.State.Status}} {{.State.ExitCode}} {{.State.StartedAt}}' unstartable
      docker rm unstartable; docker ps -aq`,
  },
  {
    name: "lifecycle commands have Docker's errors, states and events",
    script: `${EVENTS}
      state() { docker inspect -f '{{.State.Status}} {{.State.ExitCode}}' $1; }
      docker create -l case=life --name first busybox sleep 100
      for command in stop kill pause unpause wait 'kill -s FOO'; do docker $command first 2>&1; done
      docker start first first; docker rm first 2>&1
      docker pause first; state first
      for command in pause start rm unpause; do docker $command first 2>&1; done
      docker kill -s usr1 first; state first
      for name in first 'a b' second; do docker rename first "$name" 2>&1; done
      docker create --name second busybox 2>&1
      docker restart -t 0 second; state second
      docker kill second; state second; docker wait second
      docker start second; docker rm -f second
      # dockerd emits stop and die concurrently.
      events life | grep -v '^stop'`,
  },
  {
    name: "stop sends the stop signal, also to a paused container, and removes it automatically",
    script: `
      ready() { until docker logs $1 | grep -q ready; do sleep 0.05; done; }
      program='trap "exit 7" INT; trap "exit 8" USR1; echo ready; sleep 100 & wait'
      docker run -d --name own --stop-signal INT busybox sh -c "$program"
      docker run -d --name given busybox sh -c "$program"
      docker run -d --name paused --init --rm busybox sh -c 'echo ready; exec sleep 100'
      ready own; ready given; ready paused
      docker stop own; docker stop -s USR1 given; docker wait own given
      docker pause paused; docker stop paused
      while docker inspect paused > /dev/null 2>&1; do sleep 0.05; done
      docker container prune -f | grep -v reclaimed; docker ps -aq`,
  },
  {
    name: "on-failure restarts in the same layer up to its limit, and a stop ends always",
    script: `${EVENTS}
      docker run -d -l case=restart --name failing --restart on-failure:2 busybox sh -c 'echo x >> /runs; wc -l < /runs; exit 3'
      until [ "$(docker inspect -f '{{.State.Status}}' failing)" = exited ]; do sleep 0.1; done
      docker inspect -f '{{.RestartCount}} {{.State.ExitCode}}' failing; docker logs failing; events restart
      docker run -d --name always --restart always busybox true
      until [ "$(docker inspect -f '{{.RestartCount}}' always)" -ge 2 ]; do sleep 0.1; done
      docker stop -t 0 always; docker inspect -f '{{.State.Status}} {{.State.Restarting}}' always
      docker rm failing always`,
  },
  {
    name: "exceeding the memory limit gives 137 and OOMKilled",
    script: `
      docker run --name greedy -m 16m --memory-swap 16m busybox tail /dev/zero; echo $?
      docker inspect -f '{{.State.OOMKilled}} {{.State.ExitCode}}' greedy; docker rm greedy`,
  },
];
