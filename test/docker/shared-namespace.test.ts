// What a developer's Compose project and builds get on a secured cluster: low ports, one refusal for all missing rules,
// and steps that concurrent builds cannot see.
// Guards: access.
import { afterAll, beforeAll, expect, test } from "vitest";
import { eventually } from "../support/cluster.ts";
import { pushBuildKitImage, useBuildx } from "./buildkit.ts";
import { type DockerCluster, startDockerCluster } from "./cluster.ts";

const TIMEOUT_MS = 60_000;
const COMPOSE = `name: blog
x-base: &base { image: busybox, command: [sleep, "600"], stop_grace_period: 0s }
services:
  web: { <<: *base, command: [sh, -c, "echo hello > /tmp/index.html; exec httpd -f -h /tmp"], ports: ["81:80"], cap_add: [NET_ADMIN] }
  proxy: { <<: *base, volumes: ["/var/run/docker.sock:/var/run/docker.sock"], depends_on: [web] }
  backup: { <<: *base, devices: ["/dev/zero:/dev/tape"], depends_on: [proxy] }`;

/** Its step runs until the other build has requested a page and left. It has the secret in a file, a variable and an argument. */
const WITH_SECRETS = `FROM busybox AS tools
RUN touch /tool
FROM busybox
RUN --mount=type=secret,id=word --mount=type=secret,id=word,env=WORD --mount=type=ssh,target=/run/ssh \\
  --mount=from=tools,target=/tools --mount=type=cache,target=/cache <<EOF
set -e; test -S /run/ssh; test -f /tools/tool; test "$(cat /run/secrets/word)" = "$WORD"
echo 'guest:x:1000:1000::/:/bin/sh' >> /etc/passwd; su guest -c 'exec sleep 987' &
until ps | grep -q 'guest.*sleep 98[7]'; do sleep 0.1; done
httpd -f -p 127.0.0.1:7001 -h /tools -r "$WORD" &
nc -l -p 7002
EOF`;

const CONCURRENT = `FROM busybox
RUN <<EOF
until wget -q -O /dev/null 127.0.0.1:7001/tool; do sleep 0.1; done
cat /proc/*/root/run/secrets/word /proc/*/environ /proc/*/cmdline > /seen
ls /proc/*/root/run/ssh >> /seen
until echo | nc 127.0.0.1 7002; do sleep 0.1; done
EOF`;

let cluster: DockerCluster;
const run = (script: string) => cluster.client.run(`cd ~\n${script}`);
const page = () => run("curl -sS -m 5 $API_HOST:81").catch(String);

beforeAll(async () => {
  cluster = await startDockerCluster({ masters: 1, agents: 1, prepare: pushBuildKitImage });
  await useBuildx(cluster.client);
  await run("docker pull busybox");
});
afterAll(() => cluster?.destroy());

test("a step does not see the secrets or the SSH socket of a concurrent build", async () => {
  await run("ssh-keygen -q -t ed25519 -N '' -f key");
  const build = (flags: string, dockerfile: string) =>
    run(`WORD=swordfish timeout 90 docker build --progress plain ${flags} - << 'END'\n${dockerfile}\nEND`);
  await Promise.all([
    build("--secret id=word,env=WORD --ssh default=$HOME/key", WITH_SECRETS),
    build("-t concurrent", CONCURRENT),
  ]);
  const seen = await run("docker run --rm concurrent cat /seen");
  expect(seen).toContain("PATH=");
  expect(seen.match(/.{0,20}swordfish|\d\/root\/run\/ssh/g)).toBeNull();
}, 150_000);

test("one command allows a project, whose port 81 is open again after a restart", async () => {
  await run(`cat > compose.yaml << 'END'\n${COMPOSE}\nEND`);
  const { stderr } = await cluster.client.shell("cd ~; docker compose up --detach");
  const [command = stderr] = /tepui namespace update .*/.exec(stderr) ?? [];
  expect(command.split(" --allow ").slice(1).sort(), stderr).toEqual([
    "capabilities=NET_ADMIN",
    "devices",
    "docker-socket",
  ]);
  await cluster.workstation.run(command, { env: cluster.admin });
  await run("docker compose up --detach");
  await expect.poll(page, { timeout: TIMEOUT_MS }).toBe("hello\n");
  for (const master of cluster.masters) {
    await cluster.stop(master, "services");
    await cluster.start(master, "services");
  }
  await eventually("the Engine API", () => run("docker ps"), TIMEOUT_MS);
  await expect.poll(page, { timeout: TIMEOUT_MS }).toBe("hello\n");
  await expect(run("docker run -d -p 5050:80 -p 22:22 busybox true")).rejects.toThrow(
    /such as 10022.*masters' API. Choose another host port, such as 15050/,
  );
}, 150_000);
