import type { Case } from "../case.ts";

const RUN = "docker run -d --init";

export const cases: readonly Case[] = [
  {
    name: "version, info and df describe the engine and count its objects",
    script: `
      docker version -f '{{.Server.APIVersion}} {{.Server.Os}} {{.Server.Arch}}'
      DOCKER_API_VERSION=1.40 docker ps -q
      DOCKER_API_VERSION=1.46 docker ps
      ${RUN} --name one -v data:/data busybox sleep 100
      docker create --name two busybox
      docker info -f '{{.Containers}} {{.ContainersRunning}} {{.ContainersPaused}} {{.ContainersStopped}}'
      docker info -f '{{.OSType}} {{.Architecture}} {{.IndexServerAddress}} {{gt .NCPU 0}} {{gt .Images 0}}'
      docker info > /dev/null
      docker system df --format '{{.Type}} {{.Active}}' | head -3
      docker plugin ls -q
      docker inspect nothing 2>&1 | tail -1`,
  },
  {
    name: "top lists processes in the requested format",
    script: `
      ${RUN} --name one busybox sh -c 'sleep 100 & echo > /ready; wait'
      until docker exec one test -e /ready; do :; done
      until docker top one -o pid,comm | grep -q sleep; do :; done
      docker top one | awk '{ print $1, $6, $NF }' | sort
      docker top one aux | head -1 | xargs
      docker top one -o pid,comm | awk '$2 !~ /init|tini/ { print $2 }' | sort
      docker create --name two busybox
      docker top two || docker top three || true`,
  },
  {
    name: "a paused container makes no progress, and can be killed",
    script: `
      ${RUN} --name one busybox sh -c 'while :; do echo tick; usleep 10000; done'
      ticks() { docker logs one | wc -l; }
      docker pause one
      docker top one -o pid > /dev/null
      before=$(ticks); sleep 0.3; test "$(ticks)" = "$before" && echo frozen
      docker unpause one
      until test "$(ticks)" -gt "$before"; do :; done
      docker pause one; docker kill one; docker wait one`,
  },
  {
    name: "stats reports memory, processes and traffic, and zeros for a stopped container",
    script: `
      ${RUN} --name one -m 64m busybox sleep 100
      docker create --name two busybox
      docker stats --no-stream --format '{{.Name}} {{.PIDs}} {{.MemUsage}}' one two | sed -E 's/ [1-9][0-9.]*[KM]iB \\// USED \\//'
      docker stats --no-stream --format '{{.CPUPerc}} {{.NetIO}}' one | sed -E 's/[0-9.]+k?/N/g'`,
  },
];
