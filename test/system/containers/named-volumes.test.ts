// Named volumes with containerd on a secured cluster: filling from the image, sharing, lost data, and who may remove
// the volumes of services.
// Guards: data and access.
import { mkdir, mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { Framework, runTasks, type TaskRequest, type VolumeInfo } from "../../../src/frameworks/sdk/index.ts";
import { chooseRuntime, type PreparedRuntime } from "../../../src/host/containers/prepare-runtime.ts";
import { eventually, getJson, startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { tepui } from "../../support/tepui.ts";

const ROLES = { services: "framework", batch: "framework", ops: "operator", kim: "operator", agent: "agent" };
const ACLS = {
  change_services: [
    { principals: { values: ["kim"] }, services: { values: ["/shop", "/shop/%"] } },
    { principals: { values: ["kim"] }, services: { type: "NONE" } },
  ],
};

let directory: string;
let runtime: PreparedRuntime;
let cluster: TestCluster;
let framework: Framework;

async function file(name: string, content: string): Promise<string> {
  await writeFile(join(directory, name), content, { mode: 0o600 });
  return join(directory, name);
}

function as(principal: string, ...args: string[]) {
  const env = {
    TEPUI_MASTER: cluster.apis.join(),
    TEPUI_PRINCIPAL: principal,
    TEPUI_SECRET: `${principal}-password`,
  };
  return tepui(args, { env });
}

async function run(request: Pick<TaskRequest, "id" | "command"> & Partial<TaskRequest>): Promise<string> {
  const task = { cpus: 0.1, mem: 32, image: runtime.image ?? "", ...request };
  const [outcome] = await runTasks(framework, [task], { attemptsMax: 1 });
  return `${outcome?.status.state}: ${outcome?.status.message}`;
}

async function dataOf(name: string): Promise<string> {
  const volume = (await framework.volumes()).volumes.find((each) => each.name === name);
  return join(cluster.dataDirectory, "a1", volume?.path ?? "unknown");
}

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "tepui-named-volumes-"));
  runtime = await chooseRuntime("containerd", directory);
  const lines = Object.entries(ROLES).map(([name, role]) => `${name} ${name}-password ${role}\n`);
  const masterFlags = [
    "--credentials",
    await file("credentials", lines.join("")),
    "--acls",
    JSON.stringify(ACLS),
  ];
  const agentFlags = [...runtime.agentFlags, "--credential", await file("agent", "agent agent-password\n")];
  vi.stubEnv("TEPUI_PRINCIPAL", "services");
  vi.stubEnv("TEPUI_SECRET", "services-password");
  cluster = await startTestCluster({ masters: 1, agents: 1, masterFlags, agentFlags, hasServices: true });
  await cluster.ready();
  const credentials = { principal: "batch", secret: "batch-password" };
  framework = new Framework({ masters: cluster.apis, name: "batch", credentials });
  await framework.start();
  await eventually(
    "the services to start",
    async () => (await as("ops", "service", "ls")).code === 0,
    60_000,
  );
});

afterAll(async () => {
  await framework?.stop({ teardown: true });
  await cluster?.destroy();
  await runtime?.close();
  vi.unstubAllEnvs();
  await rm(directory, { recursive: true, force: true });
}, 60_000);

test("a volume is filled from the image while it is empty, and missing data is reported, not replaced", async () => {
  const namedVolumes = [
    { name: "etc", containerPath: "/etc" },
    { name: "tmp", containerPath: "/tmp" },
    { name: "new", containerPath: "/srv/new" },
  ];
  const check =
    'test "$(stat -c %a:%u /tmp /srv/new | xargs)" = "1777:0 755:65534" && grep -q users /etc/group';
  expect(await run({ id: "fill", command: check, user: "nobody", namedVolumes })).toContain("TASK_FINISHED");
  expect(await readdir(await dataOf("etc"))).toContain("group");
  expect(await run({ id: "change", command: "rm /etc/group && touch /tmp/kept", namedVolumes })).toContain(
    "TASK_FINISHED",
  );

  const parameters = [
    { key: "volume", value: "etc:/etc" },
    { key: "mount", value: "source=tmp,target=/t,readonly" },
  ];
  const container = { type: "DOCKER", docker: { image: runtime.image ?? "", parameters } } as const;
  const command = "test ! -e /etc/group && test -e /t/kept && ! touch /t/other";
  expect(await run({ id: "docker", command, container })).toContain("TASK_FINISHED");

  await rm(await dataOf("tmp"), { recursive: true });
  expect(await run({ id: "lost", command: "true", namedVolumes })).toMatch(
    /TASK_FAILED.*"tmp" is missing.*volume rm tmp/,
  );
}, 90_000);

test("tasks that start together share one volume, and an interrupted copy is discarded", async () => {
  expect(await as("batch", "volume", "create", "shared", "--size", "1", "--owner", "batch")).toMatchObject({
    code: 0,
  });
  const dir = dirname(await dataOf("shared"));
  await mkdir(join(dir, "staging-crashed/data/partial"), { recursive: true });
  const task = (id: string, other: string) => ({
    id,
    cpus: 0.1,
    mem: 32,
    image: runtime.image ?? "",
    command: `touch /usr/${id}; until test -e /usr/${other}; do sleep 0.1; done`,
    namedVolumes: [{ name: "shared", containerPath: "/usr" }],
  });
  const outcomes = await runTasks(framework, [task("left", "right"), task("right", "left")], {
    attemptsMax: 1,
  });
  expect(outcomes.map(({ status }) => status.state)).toEqual(["TASK_FINISHED", "TASK_FINISHED"]);
  expect((await readdir(dir, { recursive: true })).sort()).toEqual([
    "data",
    "data/bin",
    "data/left",
    "data/right",
  ]);
  expect(await as("ops", "volume", "rm", "shared", "--owner", "batch")).toMatchObject({ code: 0 });
  await eventually(
    "the agent to delete the data",
    async () => !(await readdir(dirname(dir))).some((name) => name.startsWith("shared")),
  );
}, 90_000);

test("the volumes of services are managed by path, and other frameworks' volumes by owner", async () => {
  const container = { docker: { image: runtime.image }, volumes: [{ name: "data", containerPath: "/data" }] };
  const app = await file(
    "app.json",
    JSON.stringify({ id: "/bank/db", cpus: 0.1, mem: 32, cmd: "sleep 600", container }),
  );
  expect(await as("ops", "service", "apply", app)).toMatchObject({ code: 0 });
  const listed = JSON.parse((await as("ops", "volume", "ls", "--json")).stdout) as VolumeInfo[];
  expect(listed.at(-1)).toMatchObject({ name: "bank/data", owner: "services", users: [expect.anything()] });

  const [inUse, foreign, unscoped, own, byFramework] = await Promise.all([
    as("ops", "volume", "rm", "/bank/data"),
    as("kim", "volume", "rm", "bank/data"),
    as("kim", "volume", "create", "data"),
    as("kim", "volume", "create", "shop/data", "--size", "2M", "--json"),
    as("batch", "volume", "rm", "bank/data"),
  ]);
  expect(inUse.stderr).toContain("in use by bank_db");
  expect(foreign.stderr).toContain("change_services on '/bank/data'");
  expect(unscoped.stderr).toContain("has no scope");
  expect(JSON.parse(own.stdout)).toMatchObject({ owner: "services", sizeMb: 2 });
  expect(byFramework.stderr).toContain("change_services");

  vi.stubEnv("TEPUI_PRINCIPAL", "ops");
  vi.stubEnv("TEPUI_SECRET", "ops-password");
  const get = async (path: string) => JSON.stringify(await getJson(`http://${cluster.apis[0]}${path}`));
  expect(await get("/slaves")).toContain('"id":"bank_data-');
  expect(await get("/roles")).toContain("-volumes");
  expect(await get("/tepui/v1/orders")).toContain('"by":"kim","kind":"VolumeCreated"');
}, 120_000);
