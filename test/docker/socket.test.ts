// The namespace's Docker socket on a secured cluster, with the real Traefik and docker CLI inside containers, and what
// must survive restarts of the agents and the services.
// Guards: access.
import { dirname, join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { eventually } from "../support/cluster.ts";
import { ensureTraefik } from "../support/programs.ts";
import { pushImages } from "../system/application/images.ts";
import { type DockerCluster, startDockerCluster } from "./cluster.ts";
import { ensureDocker } from "./programs.ts";

const TIMEOUT_MS = 60_000;
const AGENTS = 2;
const SOCKET = "/var/run/docker.sock:/var/run/docker.sock";
const serving = (text: string) => `[sh, -c, "echo ${text} > /tmp/index.html; exec httpd -f -h /tmp"]`;
const routed = (name: string) =>
  `traefik.enable=true, "traefik.http.routers.${name}.rule=Host(\`${name}\`)", traefik.http.services.${name}.loadbalancer.server.port=80`;

const COMPOSE = `services:
  proxy:
    image: tools
    command: [/traefik/traefik, --providers.docker, --providers.docker.exposedbydefault=false, --global.checknewversion=false]
    ports: ["9410:80"]
    volumes: ["${SOCKET}:ro", "traefik:/traefik:ro"]
  one: { image: busybox, command: ${serving("one")}, labels: [${routed("one")}] }
  two: { image: busybox, command: ${serving("two")}, labels: [${routed("two")}] }
volumes: { traefik: { external: true } }`;

const STACK = `services:
  proxy:
    image: tools
    command: [/traefik/traefik, --providers.swarm, --providers.swarm.exposedbydefault=false, --providers.swarm.refreshseconds=1,
      --global.checknewversion=false]
    ports: ["9411:80"]
    volumes: ["${SOCKET}:ro", "traefik:/traefik:ro"]
    deploy: { placement: { constraints: [node.role == manager] } }
  direct: { image: busybox, command: ${serving("direct")}, deploy: { labels: [${routed("direct")}] } }
  vip:
    image: busybox
    command: ${serving("$VERSION")}
    stop_grace_period: 0s
    deploy: { labels: [${routed("vip")}, traefik.swarm.lbswarm=true] }
  migration: { image: busybox, command: [echo, migrated], deploy: { restart_policy: { condition: on-failure } } }
volumes: { traefik: { external: true } }`;

let cluster: DockerCluster;

const run = async (script: string) => (await cluster.client.run(`cd ~\n${script}`)).trim();
const soon = (script: string) =>
  expect.poll(() => run(script).catch(String), { timeout: TIMEOUT_MS, interval: 300 });
const asAdmin = (script: string) => cluster.workstation.run(script, { env: cluster.admin });
const page = (host: string, port: number) => `curl -sS -m 5 -H 'Host: ${host}' $API_HOST:${port}`;
/** Runs a script as a user other than root, in a container with the socket. */
const inside = (script: string) => `docker exec -i console sh -e <<'END'\n${script}\nEND`;

beforeAll(async () => {
  // With the default settings, a slow restart does not make an agent unreachable, which would replace its tasks.
  cluster = await startDockerCluster({ agents: AGENTS, prepare: () => Promise.resolve() });
  const { docker } = await ensureDocker();
  const build = `add ${docker} $(command -v curl); cp --remove-destination ${docker} usr/local/bin/`;
  const config = { Cmd: ["sh"], Env: ["PATH=/usr/local/bin:/bin"] };
  await pushImages(join(cluster.directory, "registry"), [
    { name: "library/tools", tag: "latest", build, config },
  ]);
  // An image with Traefik would take minutes to compress and distribute.
  const traefik = dirname(await ensureTraefik());
  await asAdmin(`tepui namespace update shop --allow host-mounts=${traefik}`);
  await run(`docker pull busybox; docker pull tools
docker volume create -o type=none -o o=bind -o device=${traefik} traefik
cat > compose.yaml <<'END'\n${COMPOSE}\nEND
cat > stack.yaml <<'END'\n${STACK}\nEND`);
});
afterAll(() => cluster?.destroy());

test("without the rule, a container and a service get a message that names it", async () => {
  const mount = "--mount type=bind,source=/run/docker.sock,target=/run/docker.sock";
  for (const command of [`run -v ${SOCKET}`, `service create -d --no-resolve-image ${mount}`])
    await expect(run(`docker ${command} busybox true`)).rejects.toThrow("--allow docker-socket");
  await asAdmin("tepui namespace update shop --allow docker-socket");
});

test("a container manages its namespace through the socket, and nothing else", async () => {
  await asAdmin("tepui namespace create bank; echo hush | tepui secret set bank/key");
  const other = await cluster.connect("lee", await cluster.member("lee", "bank", "developer"));
  const foreign = (
    await other.run("docker pull -q busybox > /dev/null; docker create --name vault busybox")
  ).trim();
  await run(`docker run -d --name console --user nobody --read-only -v ${SOCKET} tools sleep 1000`);
  expect(await run(inside("docker ps -a --format '{{.Names}}'; docker secret ls -q"))).toBe("console");
  expect(await run(inside("echo piped | docker run -i --rm busybox cat"))).toBe("piped");
  const refusals = {
    [`docker inspect ${foreign}`]: /no such object/i,
    "docker run --privileged busybox true": "rule privileged",
    "docker run -v /etc:/host busybox true": "host-mounts",
  };
  for (const [command, message] of Object.entries(refusals))
    await expect(run(inside(command))).rejects.toThrow(message);
});

test("the calls of Testcontainers' reaper remove a session's objects", async () => {
  await run(`docker network create --label session=1 net; docker volume create --label session=1 data
    docker run -d --label session=1 --network net -v data:/data busybox sleep 1000`);
  const left = await run(`${inside(`
    api() { curl -fsS --unix-socket /var/run/docker.sock -X $1 -G --data-urlencode 'filters={"label":{"session=1":true}}' "http://docker/v1.45/$2"; }
    id=$(api GET 'containers/json?all=1' | cut -d'"' -f4)
    { api GET _ping; api DELETE "containers/$id?force=1&v=1"; api POST networks/prune; api GET volumes; api DELETE volumes/data
      api POST images/prune; } > /dev/null`)}
    for kind in 'container ls -a' 'network ls' 'volume ls'; do docker $kind -q -f label=session=1; done`);
  expect(left).toBe("");
});

test("Traefik's Docker provider routes to containers", async () => {
  await run("docker compose -p site up -d proxy one");
  await soon(page("one", 9410)).toBe("one");
});

test("Traefik's Swarm provider routes to tasks and to virtual addresses", async () => {
  await run("VERSION=1 docker stack deploy -c stack.yaml blog");
  await soon(page("direct", 9411)).toBe("direct");
  await soon(page("vip", 9411)).toBe("1");
  expect(await run("docker service ps --no-trunc --format '{{.Error}}' blog_proxy")).toMatch(
    /^"warning: .*node.role/,
  );
});

test("a dashboard's calls work through the socket", async () => {
  const output = await run(
    inside(`{ docker version; docker info; docker images; docker volume ls; docker network ls; docker system df
      docker node ls; docker stack ls; docker service ls; docker config ls; docker events --since 1m --until 0s; } > /dev/null
      task=$(docker ps -q -f name=blog_direct); docker inspect $task > /dev/null
      docker stats --no-stream --format '{{.PIDs}}' $task; docker exec $task cat /tmp/index.html
      docker service scale -d blog_direct=2; docker restart -t 0 site-one-1`),
  );
  expect(output.split("\n")).toEqual(["1", "direct", "blog_direct scaled to 2", "site-one-1"]);
});

test("sockets survive restarts of the agents and the services, and a migration does not run again", async () => {
  const migration = "docker service ps --format '{{.ID}} {{.CurrentState}}' blog_migration | cut -d' ' -f1,2";
  await soon(migration).toMatch(/^\w+ Complete$/);
  const starts = "docker inspect -f '{{.State.StartedAt}}' console $(docker ps -q -f name=proxy)";
  const before = await run(`${migration}; ${starts}`);
  for (const [daemon, signal] of [
    ["agent", "SIGKILL"],
    ["services", "SIGKILL"],
    ["agent", "SIGTERM"],
  ] as const) {
    const machines = cluster.servers.slice(0, daemon === "agent" ? AGENTS : undefined);
    await Promise.all(machines.map((machine) => cluster.stop(machine, daemon, signal)));
    await Promise.all(machines.map((machine) => cluster.start(machine, daemon)));
    await soon(inside("docker ps -f name=console --format '{{.Names}}'")).toBe("console");
  }
  await eventually("the new container", () => run("docker compose -p site up -d two"), TIMEOUT_MS);
  await soon(page("two", 9410)).toBe("two");
  await run("docker service update -d --label-add 'traefik.http.routers.vip.rule=Host(`moved`)' blog_vip");
  await soon(page("moved", 9411)).toBe("1");
  expect(await run(`${migration}; ${starts}`)).toBe(before);
}, 400_000);

test("the access ends with the rule, and the socket with its container", async () => {
  await run(
    `docker run -d --name poller -v ${SOCKET} tools sh -c 'while :; do docker ps -q 2>&1; sleep 0.5; done'`,
  );
  await asAdmin("tepui namespace update shop --deny docker-socket");
  await soon("docker logs --tail 1 poller").toContain("no longer allows Docker's socket");
  await run("docker stack rm blog; docker ps -aq -f is-task=false | xargs docker rm -f");
  for (const machine of cluster.servers)
    await expect
      .poll(() => machine.run("grep -c '[.]socket/' /proc/self/mountinfo || true"), { timeout: TIMEOUT_MS })
      .toBe("0\n");
});
