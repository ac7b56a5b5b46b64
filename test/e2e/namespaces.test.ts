// Tests `tepui namespace`, member tokens and `tepui can-i` on a real cluster with authentication.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { Namespaces } from "../../src/frameworks/sdk/index.ts";
import { eventually, startTestCluster, type TestCluster } from "../support/cluster.ts";
import { tepui } from "../support/tepui.ts";

const ADMIN = { TEPUI_PRINCIPAL: "root", TEPUI_SECRET: "root" };

let cluster: TestCluster;
let dir: string;

beforeAll(async () => {
  dir = await mkdtemp(join(tmpdir(), "tepui-namespaces-"));
  const files = {
    credentials: "root root admin\nagents agents agent",
    credential: "agents agents",
    local: "kim local",
  };
  for (const [name, text] of Object.entries(files)) await writeFile(join(dir, name), text, { mode: 0o600 });
  for (const [name, value] of Object.entries(ADMIN)) vi.stubEnv(name, value);
  cluster = await startTestCluster({
    masters: 1,
    masterFlags: ["--credentials", join(dir, "credentials")],
    agentFlags: ["--credential", join(dir, "credential"), "--http-credentials", join(dir, "local")],
  });
  await cluster.ready();
});

afterAll(async () => {
  vi.unstubAllEnvs();
  await cluster.destroy();
  await rm(dir, { recursive: true });
});

function run(line: string, env: Readonly<Record<string, string>> = ADMIN) {
  return tepui(line.split(" "), { env: { ...env, TEPUI_MASTER: cluster.apis.join(",") } });
}

test("an administrator creates a namespace, and a member's token works only there", async () => {
  const namespaces = new Namespaces({ masters: cluster.apis });
  await eventually("the newest log format", () => namespaces.create({ name: "bank" }).then(() => true));
  const created = await run(
    "namespace create Shop --guarantee cpus:2 --viewer kim --allow host-mounts=/data,/logs/",
  );
  expect(created).toMatchObject({ code: 0, stderr: expect.stringMatching(/^Note: .* no quota limit.*\n$/) });
  expect(created.stdout).toMatch(/^shop +cpus:2 .*^kim +viewer.*^host-mounts +\/data,\/logs$/ms);

  const [token, updated, refused] = await Promise.all([
    run("tokens create lee --namespace shop"),
    run("namespace update shop --limit cpus:3 --deny host-mounts=/data --allow registries=quay.io --json"),
    run("namespace create huge --guarantee cpus:100"),
  ]);
  expect(JSON.parse(updated.stdout)).toMatchObject({
    guarantees: { cpus: 2 },
    limits: { cpus: 3 },
    policy: { hostMounts: ["/logs"], registries: ["quay.io"] },
  });
  expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining("use --force") });
  expect((await namespaces.list()).map(({ name }) => name)).toEqual(["bank", "shop"]);

  const lee = { TEPUI_TOKEN: token.stdout.trim() };
  const [listed, own, foreign] = await Promise.all([
    run("namespace ls --json", lee),
    run("can-i change service /shop/web", lee),
    run("can-i view service /bank/db", lee),
  ]);
  expect(JSON.parse(listed.stdout)).toMatchObject([{ name: "shop", yourRole: "developer" }]);
  expect(own.stdout).toBe("yes, as shop:lee: the role developer in namespace 'shop' has change_services\n");
  expect(foreign).toMatchObject({
    code: 1,
    stdout: "no, as shop:lee: 'shop:lee' has rights only within namespace 'shop'\n",
  });
});

test("a password from the agent's own file gives a confined principal no cluster-wide rights", async () => {
  const headers = { Authorization: `Basic ${btoa("kim:local")}` };
  const response = await fetch(`http://${cluster.agents[0]?.api}/flags`, { headers });
  expect([response.status, await response.text()]).toEqual([
    403,
    expect.stringContaining("requires a cluster-wide role"),
  ]);
});

test("a namespace's admin creates tokens without --namespace, and removes them by name", async () => {
  const boss = { TEPUI_TOKEN: (await run("tokens create boss --namespace bank --role admin")).stdout.trim() };
  const created = await Promise.all(
    ["ann", "bo", "cy", "cy"].map((name) => run(`tokens create ${name} --json`, boss)),
  );
  expect(created.map(({ stderr }) => stderr).join("")).toBe("");
  const [plain, listed, ambiguous, mistyped] = await Promise.all([
    run("namespace remove-member bank ann", boss),
    run("namespace remove-member bank bank:bo", boss),
    run("namespace remove-member bank cy", boss),
    run("service ls --namespace shpo"),
  ]);
  expect(plain.stdout + listed.stdout).toMatch(/^(Removed token:\w+ from namespace bank.\n){2}$/);
  expect(ambiguous.stderr).toMatch(/specify one of token:\w+, token:\w+/);
  expect(mistyped).toMatchObject({ code: 1, stderr: expect.stringContaining("did you mean shop?") });
  const { members } = await new Namespaces({ masters: cluster.apis }).get("bank");
  expect(members.map(({ principal }) => principal)).toEqual(["bank:boss", "bank:cy", "bank:cy"]);
});
