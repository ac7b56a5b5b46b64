// Tests `tepui roles`, `quota` and `weights` against a follower of a real cluster.
// Guards: nothing.
import { afterAll, beforeAll, expect, test } from "vitest";
import { eventually, startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { ManualScheduler } from "../../support/manual-scheduler.ts";
import { startTepui, tepui } from "../../support/tepui.ts";

let cluster: TestCluster;
let follower: string;

beforeAll(async () => {
  cluster = await startTestCluster({ masters: 3, agents: 1, cpus: 4, mem: 1024 });
  const leader = await cluster.ready();
  follower = cluster.apis.find((api) => api !== leader.api) ?? "";
});

afterAll(() => cluster.destroy());

function cli(...args: string[]) {
  return tepui([...args, "--master", follower]);
}

async function cliOutput(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await cli(...args);
  expect([code, stderr], args.join(" ")).toEqual([0, ""]);
  return stdout.trim();
}

test("sets, lists and removes quotas, and explains rejections", async () => {
  expect(await cliOutput("quota", "list")).toContain("No role has a quota");
  const listed = await cliOutput("quota", "set", "web", "--guarantee", "cpus:2", "--limit", "cpus:3;mem:512");
  expect(listed.split("\n")).toEqual([
    "ROLE  GUARANTEED  LIMIT            CONSUMED",
    "web   cpus:2      cpus:3; mem:512  -",
  ]);
  const beyond = await cli("quota", "set", "db", "--guarantee", "cpus:100");
  expect(beyond).toMatchObject({ code: 1, stdout: "" });
  expect(beyond.stderr).toContain("use --force to set it anyway");
  await cliOutput("quota", "set", "db", "--guarantee", "cpus:100", "--force");
  expect(JSON.parse(await cliOutput("quota", "list", "--json"))).toEqual([
    { role: "db", guarantees: { cpus: 100 }, limits: {}, consumed: {} },
    { role: "web", guarantees: { cpus: 2 }, limits: { cpus: 3, mem: 512 }, consumed: {} },
  ]);
  expect(await cliOutput("quota", "remove", "db")).toContain("Removed the quota of role db");
  const twice = await cli("quota", "remove", "db");
  expect(twice.stderr).toMatch(/Role 'db' has no quota set.*tepui quota list/);
  expect((await cli("quota", "set", "web")).stderr).toContain("--guarantee or --limit");
});

test("sets and lists weights, and roles shows them with the allocations", async () => {
  expect(await cliOutput("weights", "list")).toContain("All roles have the default weight of 1");
  const listed = await cliOutput("weights", "set", "web=2", "eng/ads=0.5");
  expect(listed.split("\n").slice(1)).toEqual(["eng/ads  0.5", "web      2"]);
  expect((await cli("weights", "set", "web=0")).stderr).toContain("is not of the form role=weight");
  expect((await cli("weights", "set", "/=1")).stderr).toContain("Invalid role '/'");
  const scheduler = new ManualScheduler(cluster, { name: "web", roles: ["web"] });
  await scheduler.start();
  await scheduler.launch({ id: "t", cpus: 1, mem: 32, command: "sleep 100" });
  const roles = JSON.parse(await cliOutput("roles", "--json")) as { name: string; allocated: unknown }[];
  expect(roles.find(({ name }) => name === "web")?.allocated).toMatchObject({ cpus: 1, mem: 32 });
  expect(await cliOutput("roles")).toMatch(/^web +2 +1 +cpus:1; mem:32/m);
  await scheduler.stop();
});

test("explains a task that fits no agent, escapes framework names, and tears down a framework", async () => {
  const scheduler = new ManualScheduler(cluster, { name: "odd\u001b[31m\nname\u202e" });
  await scheduler.start();
  const big = startTepui(["run", "--master", follower, "--name", "big", "--cpus", "64", "--", "true"]);
  await eventually("the placement diagnosis", () =>
    big.stderr().includes("no agent has 64 CPUs (the largest has 4)"),
  );
  expect(await cliOutput("why", "big")).toContain('Framework "run big"');
  big.child.kill("SIGINT");
  const { code, stderr } = await big.ended;
  expect(code).toBe(130);
  expect(stderr).not.toContain("disconnected from the master");
  expect(await cliOutput("frameworks", "list")).toContain("odd\\u001b[31m\\u000aname\\u202e");
  const [{ id } = { id: "" }] = JSON.parse(await cliOutput("frameworks", "list", "--json")) as {
    id: string;
  }[];
  expect((await cli("frameworks", "teardown", id)).stderr).toContain("or pass --yes");
  expect(await cliOutput("frameworks", "teardown", id, "--yes")).toContain("The framework was removed");
  expect(await cliOutput("frameworks", "list")).toContain("No frameworks are subscribed");
  await scheduler.stop().catch(() => undefined);
});

test("members list marks a master that does not respond", async () => {
  const leader = await cluster.leader();
  const other = cluster.masters.find(({ name, api }) => name !== leader.name && api !== follower);
  await other?.stop("SIGKILL");
  expect(await cliOutput("members", "list")).toMatch(new RegExp(`^${other?.name} .* not responding$`, "m"));
  other?.start();
});

test("help includes examples, and an unreachable master gives an actionable error", async () => {
  for (const args of [
    ["roles"],
    ["quota", "set"],
    ["quota", "list"],
    ["quota", "remove"],
    ["weights", "set"],
  ]) {
    expect((await tepui([...args, "--help"])).stdout, args.join(" ")).toMatch(
      /Examples:\n {2}# .+\n {2}tepui /,
    );
  }
  const unreachable = await tepui(["roles", "--master", "127.0.0.1:1"]);
  expect(unreachable).toMatchObject({ code: 1, stdout: "" });
  expect(unreachable.stderr).toContain("set its address with --master host:port");
});
