// Builds with real BuildKit and buildx, with default settings, as a developer of a namespace on a secured cluster.
// Guards: nothing beyond test/docker/shared-namespace.test.ts.
import { afterAll, beforeAll, expect, test } from "vitest";
import { assertDefined } from "../../src/kernel/assert.ts";
import { eventually } from "../support/cluster.ts";
import { pushBuildKitImage, useBuildx } from "./buildkit.ts";
import { type DockerCluster, startDockerCluster } from "./cluster.ts";

const TIMEOUT_MS = 120_000;
const UUID = "cat /proc/sys/kernel/random/uuid";
const QUIETLY = 'quietly() { "$@" > ../log 2>&1 || { cat ../log >&2; return 1; }; }';

let cluster: DockerCluster;
const run = async (script: string) => (await cluster.client.run(`${QUIETLY}\n${script}`)).trim();
const asAdmin = (script: string) => cluster.workstation.run(script, { env: cluster.admin });
const dockerfile = (text: string) => `cat > Dockerfile << 'END'\n${text}\nEND\n`;
const cacheVolumes = async (): Promise<readonly { name: string; hostname: string; status: string }[]> => {
  const listing = JSON.parse(await run("tepui volume ls --json"));
  return (listing.volumes ?? listing).filter(({ name }: { name: string }) => name.includes("build-cache"));
};

/** @returns a value that changes whenever the first step runs again */
function buildCached(word: string): Promise<string> {
  return run(`${dockerfile(`FROM busybox\nRUN ${UUID} > /id\nCOPY word /`)}
    echo ${word} > word; quietly docker build -t cached .
    test "$(docker run --rm cached cat /word)" = ${word}; docker run --rm cached cat /id`);
}

beforeAll(async () => {
  cluster = await startDockerCluster({ prepare: pushBuildKitImage });
  await useBuildx(cluster.client);
});
afterAll(() => cluster?.destroy());

test("a rebuild runs only the changed steps, unless the cache is pruned", async () => {
  const first = await buildCached("one");
  expect(await buildCached("two")).toBe(first);
  await run("quietly docker builder prune --all --force");
  expect(await buildCached("two")).not.toBe(first);
});

test("FROM finds the namespace's images, and only the stages that the target needs are resolved", async () => {
  const output = await run(`mkdir root; head -c 5000000 /dev/urandom > root/loaded; md5sum < root/loaded > sum
    tar -c -C root . | quietly docker import - registry.invalid/imported:1
    printf 'FROM busybox\\nENV BASE=built\\nHEALTHCHECK CMD true' | quietly docker build -t own -
    ${dockerfile(`# syntax=docker/dockerfile:1
FROM unavailable:1 AS unused
FROM own AS base-amd64
FROM own AS base-arm64
FROM base-\${TARGETARCH}
COPY --from=registry.invalid/imported:1 /loaded /
RUN --mount=type=secret,id=word --mount=type=cache,target=/cache <<EOF
mkdir /out; cp /run/secrets/word /out; chown -R 100000:456 /out
EOF
USER 100000
RUN touch /out/by-user`)}
    WORD=hidden quietly docker build --secret id=word,env=WORD --iidfile id -t stages -t stages:2 .
    test "$(cat id)" = "$(docker inspect -f '{{.Id}}' stages:2)"
    test "$(docker run --rm stages sh -c 'md5sum < /loaded')" = "$(cat sum)"
    docker run --rm stages sh -c 'echo $BASE $(cat /out/word) $(stat -c %u:%g /out /out/by-user)'
    docker inspect -f '{{.Config.Healthcheck.Test}}' stages`);
  expect(output).toBe("built hidden 100000:456 100000:0\n[CMD-SHELL true]");
});

test("compose up --build recreates a container only after a change", async () => {
  const output =
    await run(`echo 'services: { app: { build: ., init: true }, other: { build: ., command: "true" } }' > compose.yaml
    ${dockerfile('FROM busybox\nCOPY word /\nCMD ["sleep", "600"]')}
    export COMPOSE_PROJECT_NAME=b
    up() { echo $1 > word; quietly docker compose up $2 --detach; docker compose ps --quiet app; }
    first=$(up 1 --build); grep -c 'load local bake definitions' ../log
    test "$first" = "$(up 1 --build)"; test "$first" = "$(up 1)"
    test "$first" != "$(up 2 --build)"; docker compose exec -T app cat /word
    quietly docker compose down --timeout 0`);
  expect(output).toBe("1\n2");
});

test("clients without buildx share the cache", async () => {
  const id = await buildCached("classic");
  const output = await run(`export DOCKER_BUILDKIT=0
    ${dockerfile(`FROM unavailable:1\nFROM busybox AS base-amd64\nFROM busybox AS base-arm64\nFROM base-\${TARGETARCH}
RUN ${UUID} > /id\nARG WORD\nCOPY file /\nRUN echo "said $WORD"`)}
    touch file; docker build --build-arg WORD=hello --label a=b -t classic . 2> /dev/null
    docker run --rm classic cat /id; docker inspect -f '{{.Config.Labels}}' classic`);
  expect(output).toMatch(/Step \d\/\d : RUN echo.*\nsaid hello\n.*Successfully tagged classic:latest\n/s);
  expect(output).toContain(`${id}\nmap[a:b]`);
  const failed = await cluster.client.shell(
    "printf 'FROM busybox\\nRUN exit 3' | DOCKER_BUILDKIT=0 docker build -",
  );
  expect([failed.code, failed.stderr]).toEqual([3, expect.stringContaining("returned a non-zero code: 3")]);
});

test("failures name their cause, and a step has no more rights than a container", async () => {
  const failure = async (text: string, flags = "") =>
    (await cluster.client.shell(`${dockerfile(text)}docker build ${flags} .`)).stderr;
  expect(await failure("FROM busybox\nRUN exit 3")).toMatch(/RUN exit 3.*exit code: 3/s);
  expect(await failure("FROM busybox:missing")).toContain('has no tag "missing"');
  expect(await failure("FROM busybox", "--platform linux/s390x")).toContain("linux/s390x is not supported");
  expect(await failure("FROM busybox\nRUN mknod /null c 1 3")).toContain("Operation not permitted");
  expect(await failure("FROM busybox\nRUN --security=insecure true", "--allow security.insecure")).toContain(
    "not allowed",
  );
  await asAdmin("tepui namespace create plain");
  const client = await cluster.connect("lee", await cluster.member("lee", "plain", "developer"));
  await useBuildx(client);
  const build = "printf 'FROM own' | docker build -";
  expect((await client.shell(build)).stderr).toContain(
    "tepui namespace update plain --allow user-namespaces",
  );
  await asAdmin("tepui namespace update plain --allow user-namespaces");
  expect((await client.shell(build)).stderr).toMatch(/has no tag "latest" of library\/own/);
});

test("a step's background processes end with it, and files can be exported to the client", async () => {
  const output = await run(`${dockerfile(`FROM busybox AS steps
RUN sleep 987 &
RUN sleep 987 > /dev/null 2>&1 &
RUN ps | grep -c 'sleep 98[7]$' > /count || true
FROM scratch
COPY --from=steps /count /`)}
    quietly docker build --output out .; cat out/count`);
  expect(output).toBe("0");
});

test("the cache stays within a quarter of the namespace's disk limit", async () => {
  await asAdmin("tepui namespace update shop --max disk=200M");
  await run("printf 'FROM busybox\\nRUN head -c 60000000 /dev/zero > /large' | quietly docker build -");
  await expect.poll(() => run("docker buildx du --verbose"), { timeout: TIMEOUT_MS }).not.toContain("/large");
  await asAdmin("tepui namespace update shop --max disk=20G");
});

test("the cache survives a failover, and an idle builder is removed", async () => {
  const id = await buildCached("before");
  await Promise.all(cluster.servers.map((server) => cluster.stop(server, "services", "SIGKILL")));
  await Promise.all(cluster.servers.map((server) => cluster.start(server, "services")));
  await eventually("the Engine API", () => run("docker ps"), TIMEOUT_MS);
  expect(await buildCached("after")).toBe(id);
  expect(await run("tepui ps --json")).toMatch(/[0-9a-f]{64}/);
  await expect
    .poll(() => run("tepui ps --json"), { timeout: TIMEOUT_MS, interval: 5_000 })
    .not.toMatch(/[0-9a-f]{64}/);
  expect(await buildCached("idle")).toBe(id);
}, 300_000);

test("the loss of the builder's machine costs only the cache", async () => {
  const id = await buildCached("before");
  const [{ hostname } = { hostname: "" }] = await cacheVolumes();
  const lost = assertDefined(
    cluster.servers.find((each) => [each.hostname, each.address].includes(hostname)),
    "the machine",
  );
  await lost.powerOff();
  const other = cluster.servers.find((each) => each !== lost);
  await eventually(
    "a context",
    () => run(`tepui docker context --server ${other?.address}; docker ps`),
    TIMEOUT_MS,
  );
  await expect
    .poll(async () => (await cacheVolumes())[0]?.status, { timeout: TIMEOUT_MS })
    .toBe("unavailable");
  expect(await eventually("a build", () => buildCached("after"), TIMEOUT_MS)).not.toBe(id);
}, 300_000);
