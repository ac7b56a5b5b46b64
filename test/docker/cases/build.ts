// docker build with the classic endpoint. The builders print different steps, so the cases compare the results.
import type { Case } from "../case.ts";
import { CONNECT } from "./sdks.ts";

/** By name, because dockerd refuses to remove an image by id before its children. */
const REMOVE_IMAGES =
  "docker rmi --force $(docker images --format '{{.Repository}}:{{.Tag}}' 'b-*') > /dev/null";

const STAGES = `ARG BASE=missing
FROM $BASE AS first
ARG WORD=default
RUN mkdir -p /out/home && echo "$WORD" > /out/word && chown -R 123:456 /out

FROM scratch AS second
COPY --from=busybox /bin /bin
COPY --from=first /out /out
COPY --chown=5:6 script /owned
COPY . /context
USER 123
RUN touch /out/home/by-user
HEALTHCHECK --interval=5s CMD true
CMD stat -c '%n %u:%g %a' /out/* /out/home/* /owned /context/*; cat /out/word

FROM missing`;

const PYTHON = `import docker, io
client = docker.from_env()
build = lambda text: client.images.build(fileobj=io.BytesIO(text), tag="b-python", forcerm=True)
image, log = build(b"FROM busybox\\nRUN echo output")
print(image.tags, any(line.get("stream") == "output\\n" for line in log))
try: build(b"FROM busybox\\nRUN false")
except docker.errors.BuildError as error: print(error)`;

const NODE = `const docker = new (require("dockerode"))();
docker.buildImage({ context: ".", src: ["Dockerfile"] }, { t: "b-node" }).then((stream) =>
  docker.modem.followProgress(stream, (error, log) => console.log(error, log.find((line) => line.aux), log.at(-1))));`;

export const cases: readonly Case[] = [
  {
    name: "stages, arguments, labels, owners and a compressed context",
    script: `mkdir context; cat > context/Other <<'END'\n${STAGES}\nEND
      echo true > context/script; chmod 750 context/script; chown 7:7 context/script
      touch context/ignored; echo ignored > context/.dockerignore
      build() {
        docker build -f context/Other --compress --target second --build-arg BASE=busybox --build-arg "WORD=it's, $ one" \\
          --label 'a=b "c"' --iidfile id "$@" context > log 2>&1 || cat log; grep Successfully log
      }
      build -t b-stages -t b-stages:2; docker run --rm $(cat id)
      docker inspect -f '{{json .Config.Healthcheck}} {{.Config.Labels}} {{.Config.User}}' b-stages:2
      first=$(cat id); touch context/script; build -t b-again; test $first = $(cat id) && echo same
      ${REMOVE_IMAGES}`,
  },
  {
    name: "a built base, --quiet, --no-cache and --pull",
    script: `build() { docker build --quiet "$@" 2> /dev/null; }
      printf 'FROM busybox\\nHEALTHCHECK CMD true\\nRUN cat /proc/sys/kernel/random/uuid > /id' > Dockerfile
      first=$(build -t b-old .); second=$(build --no-cache --pull -t b-base .); echo $second
      test $first != $second && echo rebuilt
      printf 'FROM b-base\\nRUN wc -c < /id > /size' | build -t b-derived -f - .
      docker run --rm b-derived cat /size; docker inspect -f '{{.Config.Healthcheck.Test}}' b-derived
      ${REMOVE_IMAGES}`,
  },
  {
    name: "options of the build's commands",
    script: `printf 'FROM busybox\\nRUN { ulimit -Sn; ulimit -Hn; grep extra /etc/hosts | cut -f1; ls /sys/class/net; } > /seen' > Dockerfile
      docker build -t b-options --no-cache --ulimit nofile=555:666 --add-host extra:10.9.8.7 --network none . > log 2>&1 || cat log
      docker run --rm b-options cat /seen
      ${REMOVE_IMAGES}`,
  },
  {
    name: "failures",
    script: `build() { docker build --force-rm -t b-failed "$@" . > log 2>&1; echo "exit $?"; }
      printf 'FROM busybox\\nRUN echo before >&2; exit 3' > Dockerfile
      build --quiet; grep -c 'before$' log; tail -1 log
      build --target none; tail -1 log
      echo 'FROM busybox:missing' > Dockerfile; build
      : > Dockerfile; build; tail -1 log
      docker ps --all --quiet; docker volume ls --quiet; docker images --quiet b-failed`,
  },
  {
    name: "docker-py and dockerode parse the stream",
    script: `${CONNECT}
      $PYTHON -c '${PYTHON}'
      printf 'FROM busybox\\nLABEL a=b' > Dockerfile; $NODE -e '${NODE}'
      ${REMOVE_IMAGES}`,
  },
  {
    name: "compose up --build recreates a container only after a change",
    script: `echo 'services: { app: { build: ., init: true } }' > compose.yaml
      printf 'FROM busybox\\nCOPY word /\\nCMD ["sleep", "60"]' > Dockerfile
      export COMPOSE_PROJECT_NAME=b
      up() { echo $1 > word; docker compose up --build --detach > log 2>&1 || cat log; docker compose ps --quiet; }
      echo log > .dockerignore
      first=$(up 1); test "$first" = "$(up 1)" && echo kept
      test "$first" != "$(up 2)" && docker compose exec -T app cat /word
      docker compose down --timeout 0 2> /dev/null; ${REMOVE_IMAGES}`,
  },
];
