// A `tepui setup` cluster rotates its store key and its CAs, and its agents change their addresses, while tasks keep
// running. Two agents have the certificates of `tepui setup`, and the third joined with an invitation.
// Guards: access.
import { X509Certificate } from "node:crypto";
import { afterAll, beforeAll, expect, test } from "vitest";
import { assertDefined } from "../../../src/kernel/assert.ts";
import { changeAgentAddress, rotateStoreKey, runAndCopy } from "../../machines/keys.ts";
import type { Daemon, Machine } from "../../machines/machine.ts";
import {
  followSteps,
  type SetupCluster,
  startSetupCluster,
  workDirectory,
} from "../../machines/setup-cluster.ts";
import { eventually } from "../../support/cluster.ts";
import { activeAgents } from "./active-agents.ts";

const WAIT_MS = 60_000;
const WEB = {
  id: "/web",
  instances: 3,
  cpus: 0.1,
  mem: 32,
  constraints: [["hostname", "UNIQUE"]],
  portDefinitions: [{ port: 0 }],
  cmd: "echo $PASSWORD | tee /password; exec sleep 3600",
  container: { type: "MESOS", docker: { image: "busybox" } },
  secrets: { password: { source: "password" } },
  env: { PASSWORD: { secret: "password" } },
};
const CURL = "curl -sSfL --cacert $TEPUI_CA --cert $TEPUI_CERT --key $TEPUI_KEY";
const DOCKER =
  "curl -sSf --cacert $DOCKER_CERT_PATH/ca.pem --cert $DOCKER_CERT_PATH/cert.pem --key $DOCKER_CERT_PATH/key.pem";

let cluster: SetupCluster;
let invitation: string;
let invited: Daemon;
let started: readonly string[];

const run = (script: string) => cluster.workstation.run(script, { env: cluster.admin });
const server = (n: number): Machine => assertDefined(cluster.servers[n - 1], `host-${n}`);
const docker = (args: string) =>
  run(`. ./docker.env; ${DOCKER} ${args.replace("/", "https://10.0.0.1:2376/")}`);

function startInvitedAgent(ip: string): void {
  const flags = `--listen 0.0.0.0 --ip ${ip} --runtime containerd --resources cpus:4;mem:4096`;
  const workDir = workDirectory(cluster, server(3));
  invited = server(3).start("invited", [
    "tepui",
    "agent",
    "--join",
    invitation,
    "--work-dir",
    workDir,
    ...flags.split(" "),
  ]);
}

async function apply(service: object): Promise<void> {
  await cluster.workstation.write(`${cluster.workstation.home}/service.json`, JSON.stringify(service));
  await run("tepui service apply service.json");
}

async function tasks(): Promise<
  readonly { id: string; slave_id: string; framework_id: string; name: string; state: string }[]
> {
  return JSON.parse(await run(`${CURL} https://10.0.0.1:5050/tasks`)).tasks;
}

async function runningWeb(): Promise<readonly string[]> {
  const web = (await tasks()).filter(({ name, state }) => name === "web" && state === "TASK_RUNNING");
  return web.map(({ id, slave_id, framework_id }) => `${id} ${slave_id} ${framework_id}`).sort();
}

async function expectTasksReachable(): Promise<void> {
  expect(await runningWeb()).toEqual(started);
  for (const [id, agent, framework] of started.map((each) => each.split(" "))) {
    expect(await run(`tepui logs ${id} && tepui exec ${id} -- cat /password`)).toMatch(/sesame\n.*sesame\n/s);
    const file = `files/download?path=/frameworks/${framework}/executors/${id}/runs/latest/stdout`;
    const proxy = `https://10.0.0.2:5050/tepui/v1/pass/agents/${agent}`;
    expect(await run(`${CURL} -u admin:$(cat production/admin/password) ${proxy}/${file}`)).toContain(
      "sesame",
    );
  }
}

async function doctor(...checks: string[]): Promise<readonly { status: string; message: string }[]> {
  const { stdout } = await cluster.workstation.shell("tepui doctor cluster --json", { env: cluster.admin });
  return JSON.parse(stdout).findings.filter((each: { check: string }) => checks.includes(each.check));
}

beforeAll(async () => {
  cluster = await startSetupCluster({ agents: 2 });
  invitation = JSON.parse(await run("tepui agents invite --json")).invitation;
  startInvitedAgent(server(3).address);
  await run("printf sesame | tepui secret set password");
  await apply(WEB);
  started = await runningWeb();
  expect(started).toHaveLength(3);
  await run("tepui docker context --env > docker.env");
  const container = JSON.stringify({ Image: "busybox", Cmd: ["sh", "-c", "echo attached; exec sleep 3600"] });
  await docker("/images/create?fromImage=busybox\\&tag=latest -X POST");
  await docker(`/containers/create?name=box --json '${container}'`);
  await docker("/containers/box/start -X POST");
});

afterAll(() => cluster?.destroy());

test("after a rotation of the store key, a master with the old key is refused, and one that loses the key is reported", async () => {
  await run("mkdir stale && cp -r production stale/");
  await rotateStoreKey(cluster);
  const [oldKey, newKey] = [
    await run("cat stale/production/m1/store.key"),
    await run("cat production/m1/store.key"),
  ];
  expect(newKey).not.toContain(oldKey);
  expect(await run("cat production/authority/retired-store.keys")).toBe(oldKey);
  await expect(run("tepui rotate store-key stale/production add")).rejects.toThrow(
    "copy that file from a master",
  );

  const steps = await run("tepui setup stale/production --masters 10.0.0.4");
  const units = await followSteps(cluster, steps.replace(/ \S+tepui-services\.service/, ""));
  await eventually("m4 to start", () => run(`${CURL} https://10.0.0.4:5050/version`), WAIT_MS);
  const add = "tepui members add m4 10.0.0.4:5052 10.0.0.4:5050 --promote";
  await expect(run(add)).rejects.toThrow("m4 lacks a store key");
  await cluster.workstation.write("/etc/tepui/store.key", newKey);
  await eventually("m4 to join", () => run(add), WAIT_MS);
  await run("tepui members transfer m4");
  await apply({ ...WEB, id: "/reader", instances: 1, portDefinitions: [] });
  await eventually(
    "the secret",
    async () => (await run("tepui service logs reader")).includes("sesame"),
    WAIT_MS,
  );

  await cluster.workstation.write("/etc/tepui/store.key", oldKey);
  const problems = () => run(`${CURL} https://10.0.0.1:5050/tepui/v1/history/problems`);
  await eventually(
    "the problem",
    async () => (await problems()).includes("Master m4 lacks a store key"),
    WAIT_MS,
  );
  expect(JSON.parse(await run("tepui members list --json")).leader).not.toBe("m4");
  expect(await doctor("store-keys")).toMatchObject([
    { status: "failure", message: expect.stringContaining("missing on m4") },
  ]);
  await run("tepui members remove m4");
  await units.get("workstation/tepui-master")?.stop();
  expect(await doctor("store-keys")).toMatchObject([{ status: "ok" }]);
});

test("agents keep their ids and tasks at new addresses, and clients and other agents reach them there", async () => {
  await invited.stop();
  await server(3).run("ip address add 10.0.0.23/24 dev eth0");
  startInvitedAgent("10.0.0.23");
  await Promise.all([1, 2].map((n) => changeAgentAddress(cluster, server(n), `10.0.0.2${n}`)));
  await eventually(
    "the invited agent",
    async () => (await run("tepui agents list --json")).includes("@10.0.0.23:"),
    WAIT_MS,
  );
  await eventually("its certificate", () => run(`${CURL} https://10.0.0.23:5051/health`), WAIT_MS);
  await expectTasksReachable();
  await run(`tepui cp ${started[0]?.split(" ")[0]}:/password copied && grep -q sesame copied`);
  await run("tepui image pull nginx");
  const copies = async () =>
    JSON.parse(await run("tepui image ls --json")).find(({ tags }: { tags: string[] }) =>
      /nginx/.test(`${tags}`),
    ).agents.length;
  await eventually("a copy on a second agent", async () => (await copies()) > 1, WAIT_MS);
  const attach = () => docker("/containers/box/attach?logs=1\\&stdout=1 -X POST");
  await eventually("the container's output", async () => (await attach()).includes("attached"), WAIT_MS);
  const backends = () =>
    run(
      `${CURL} -u admin:$(cat production/admin/password) 'https://10.0.0.1:5059/v2/apps?embed=apps.backends'`,
    );
  await eventually(
    "the new backends",
    async () => (await backends()).match(/"host":"10\.0\.0\.2[123]"/g)?.length === 3,
    WAIT_MS,
  );
  const host = await server(1).shell("tepui doctor --json");
  expect(host.stdout).toContain("all certificates are valid");
});

test("the CAs are replaced while tasks run, and each step waits for the previous one", async () => {
  await run("cp -r production/admin old-admin && tepui ingress --everywhere");
  const before = (await tasks()).filter(({ state }) => state === "TASK_RUNNING").map(({ id }) => id);
  await expect(run("tepui rotate ca production reissue")).rejects.toThrow("begin with");
  await run("tepui rotate ca production trust");
  await expect(run("tepui rotate ca production reissue --timeout 1")).rejects.toThrow(
    /agent host-3 .* does not trust.*master m1 .* does not trust.*services m3 .* does not trust/s,
  );
  for (const step of ["trust", "reissue", "drop"]) {
    await runAndCopy(cluster, `tepui rotate ca production ${step}`);
    await run("tepui service ls");
  }
  const status = (address: string) =>
    run(
      `curl -s -o /dev/null -w '%{http_code}' --cacert $TEPUI_CA --cert old-admin/tls.pem --key old-admin/tls.key https://${address}/metrics`,
    );
  for (const address of [
    "10.0.0.1:5050",
    "10.0.0.2:5050",
    "10.0.0.3:5050",
    "10.0.0.21:5051",
    "10.0.0.23:5051",
  ])
    await eventually(
      `${address} to reject the old certificate`,
      async () => (await status(address)) === "401",
      WAIT_MS,
    );
  const raft = new X509Certificate(await server(1).read("/etc/tepui-master/raft.pem"));
  expect(raft.checkIssued(new X509Certificate(await run("cat stale/production/m1/raft-ca.pem")))).toBe(false);

  // All connections to the leader are made again, with the new certificates only.
  const leader = server(Number(JSON.parse(await run("tepui members list --json")).leader.slice(1)));
  await Promise.all([cluster.stop(leader, "master"), invited.stop()]);
  await cluster.start(leader, "master");
  startInvitedAgent("10.0.0.23");
  const isHealthy = async () =>
    (await activeAgents(cluster)).length === 3 &&
    (await doctor("quorum", "agents")).every((each) => each.status === "ok");
  await eventually("the cluster", isHealthy, WAIT_MS);
  await expectTasksReachable();
  await run("tepui service run --name shop --image nginx -p 9080:80 --ingress");
  await eventually("a new route of the ingress", () => run("curl -sf http://10.0.0.3:9080"), WAIT_MS);
  expect(await docker("/containers/box/logs?stdout=1")).toContain("attached");
  const after = (await tasks()).filter(({ state }) => state === "TASK_RUNNING").map(({ id }) => id);
  expect(after).toEqual(expect.arrayContaining(before));
});

// The membership changes above have recorded the addresses.
test("a master at a new address does not start", async () => {
  const [machine, file] = [server(3), "/etc/tepui/master.json"];
  await cluster.stop(machine, "master");
  await machine.run(
    `ip address del 10.0.0.3/24 dev eth0; ip address replace 10.0.0.33/24 dev eth0; sed -i 's/10.0.0.3:/10.0.0.33:/g' ${file}`,
  );
  expect(await machine.shell(`cd /etc/tepui; timeout 60 tepui master --config ${file}`)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("the cluster knows master m3 at 10.0.0.3:5050"),
  });
});
