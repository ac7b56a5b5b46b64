// Two teams share a full, secured cluster: a hold, backfill and a gang, across a restart of the master and the services.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { eventually, startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { tepui } from "../../support/tepui.ts";

const ADMIN = { TEPUI_PRINCIPAL: "root", TEPUI_SECRET: "root-password" };
const POLL = { timeout: 40_000, interval: 400 };

let directory: string;
let cluster: TestCluster;
const tokens = { vision: "", speech: "" };

type User = "admin" | keyof typeof tokens;

/** @param line split at spaces */
function as(user: User, line: string, ...rest: readonly string[]) {
  const credential = user === "admin" ? ADMIN : { TEPUI_TOKEN: tokens[user] };
  return tepui([...line.split(" "), ...rest], { env: { ...credential, TEPUI_MASTER: cluster.apis.join() } });
}

async function outputOf(user: User, line: string, ...rest: readonly string[]): Promise<string> {
  const result = await as(user, line, ...rest);
  expect(result.code, `${line}: ${result.stderr}`).toBe(0);
  return result.stdout;
}

async function file(name: string, content: string): Promise<string> {
  await writeFile(join(directory, name), content, { mode: 0o600 });
  return join(directory, name);
}

async function submit(user: keyof typeof tokens, name: string, run: object): Promise<void> {
  await outputOf(
    user,
    "job apply",
    await file(`${name}.json`, JSON.stringify({ id: `/${user}/${name}`, run })),
  );
  await outputOf(user, `job start ${name} -d`);
}

const shows = (user: User, line: string) => expect.poll(async () => (await as(user, line)).stdout, POLL);
const servicesStarted = () => eventually("the jobs", async () => (await as("admin", "job ls")).code === 0);

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "tepui-queue-"));
  const credentials =
    "root root-password admin\nservices services-password framework\nagent agent-password agent\n";
  const masterFlags = [
    ...["--store-key", await file("store.key", "a key that only this test knows, of 50 characters..")],
    ...["--credentials", await file("credentials", credentials)],
  ];
  vi.stubEnv("TEPUI_PRINCIPAL", "services");
  vi.stubEnv("TEPUI_SECRET", "services-password");
  const agentFlags = ["--credential", await file("agent", "agent agent-password\n")];
  cluster = await startTestCluster({
    masters: 1,
    agents: 2,
    cpus: 2,
    masterFlags,
    agentFlags,
    hasServices: true,
  });
  await cluster.ready();
  await servicesStarted();
  for (const team of ["vision", "speech"] as const) {
    await outputOf(
      "admin",
      `namespace create ${team} --allow plain-processes --allow host-network --allow root=all --max share=100`,
    );
    tokens[team] = (
      await outputOf("admin", `tokens create ${team} --namespace ${team} --role developer`)
    ).trim();
  }
});

afterAll(async () => {
  await cluster?.destroy();
  vi.unstubAllEnvs();
  await rm(directory, { recursive: true, force: true });
}, 60_000);

test("a gang holds the cluster across a restart, lends it as backfill, and starts as a whole", async () => {
  await submit("speech", "first", { cmd: "echo up; sleep 900", timeLimitSeconds: 900 });
  await shows("speech", "job logs first").toBe("up\n");
  await submit("vision", "train", { cmd: "echo $TEPUI_INDEX.$TEPUI_ATTEMPT", gang: true, instances: 4 });
  const holding =
    /queue: the gang's 4 tasks start together, and the agents have room for 3; it is next in its role: resources on 2 agents are held for it, until \d{4}/;
  await shows("vision", "why train").toMatch(holding);

  const daemons = [...cluster.masters, cluster.services];
  await Promise.all(daemons.map((each) => each?.stop("SIGKILL")));
  for (const each of daemons) each?.start();
  await cluster.ready();
  await servicesStarted();

  await submit("speech", "unlimited", { cmd: "echo late" });
  await shows("speech", "why unlimited").toMatch(
    /queue: the free resources are held for other work, until \d{4}/,
  );
  expect(await outputOf("speech", "why unlimited --json")).not.toMatch(/vision|train/);
  expect(await outputOf("speech", "job run short --time-limit 60 -- echo backfilled")).toBe("backfilled\n");
  await submit("speech", "eager", {
    cmd: "echo $TEPUI_ATTEMPT; test $TEPUI_ATTEMPT = 2 || sleep 900",
    backfill: true,
  });
  await shows("speech", "job logs eager").toBe("1\n");
  expect(await outputOf("speech", "why unlimited")).toContain("queue: ");

  await outputOf("speech", "job stop first");
  await shows("vision", "job runs train").toContain("succeeded");
  await shows("vision", "job logs train").toBe("0.1\n1.1\n2.1\n3.1\n");
  await shows("speech", "job runs eager").toMatch(/succeeded.*1 preemption/);
  await shows("speech", "job logs unlimited").toBe("late\n");
});

test("a member is warned of work that can never fit, and learns nothing of other namespaces", async () => {
  const large = "no agent has 4000 CPUs (the largest has 2); request less, or add a larger agent";
  const apps = [
    { id: "large", cpus: 4_000 },
    { id: "racked", constraints: [["rack", "IS", "9"]] },
    { id: "fine" },
  ];
  const path = await file("apps.json", JSON.stringify(apps.map((app) => ({ cmd: "true", ...app }))));
  const preview = await as("speech", "service apply --dry-run --json", path);
  expect(preview).toMatchObject({
    code: 0,
    stderr: expect.stringContaining(`/speech/large cannot start: ${large}`),
  });
  expect(JSON.parse(preview.stdout).neverFits).toMatchObject([
    { name: "/speech/large", reason: { kind: "insufficient-resources", text: large } },
    { name: "/speech/racked", reason: { kind: "constraint", constraint: "rack IS 9" } },
  ]);
  expect((await as("speech", "job run large -d --cpus 4000 -- true")).stderr).toContain(large);
  for (const line of ["why large", "queue"]) expect(await outputOf("speech", line)).toContain(large);

  const get = (user: keyof typeof tokens, view: string) =>
    fetch(`http://${cluster.apis[0]}/tepui/v1/history/${view}`, {
      headers: { Authorization: `Bearer ${tokens[user]}` },
    });
  expect(await (await get("speech", "problems")).text()).toContain(
    `Job /speech/large cannot start: ${large}`,
  );
  expect(await (await get("vision", "problems")).text()).not.toMatch(/speech|large/);
  const check = async (task: object) =>
    (await get("vision", `placement?task=${JSON.stringify(task)}`)).status;
  expect(await check({ role: "speech", resources: { cpus: 1 } })).toBe(403);
  expect(await check({ role: "vision", resources: { cpus: 1 }, constraints: [[{}]] })).toBe(400);
});
