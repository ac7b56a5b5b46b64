// The members of a namespace use services, jobs and secrets with their own tokens and with relative names.
// Guards: access.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { eventually, startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { tepui } from "../../support/tepui.ts";

const ADMIN = { TEPUI_PRINCIPAL: "root", TEPUI_SECRET: "root-password" };
const PROCESSES = ["--allow", "plain-processes", "--allow", "host-network", "--allow", "root=all"];

let directory: string;
let cluster: TestCluster;
const tokens = { developer: "", viewer: "" };

type User = "admin" | keyof typeof tokens;

function as(user: User, ...args: readonly string[]) {
  const credential = user === "admin" ? ADMIN : { TEPUI_TOKEN: tokens[user] };
  return tepui(args, { env: { ...credential, TEPUI_MASTER: cluster.apis.join() } });
}

async function outputOf(user: User, ...args: readonly string[]): Promise<string> {
  const result = await as(user, ...args);
  expect(result.code, result.stderr).toBe(0);
  return result.stdout;
}

function request(user: keyof typeof tokens, path: string, init: RequestInit = {}): Promise<Response> {
  const headers = {
    Authorization: `Bearer ${tokens[user]}`,
    "Content-Type": "application/json",
    ...init.headers,
  };
  return fetch(`http://${cluster.services?.api}${path}`, { ...init, headers });
}

async function file(name: string, content: string): Promise<string> {
  await writeFile(join(directory, name), content, { mode: 0o600 });
  return join(directory, name);
}

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "tepui-namespace-services-"));
  const credentials =
    "root root-password admin\nservices services-password framework\nagent agent-password agent\n";
  const masterFlags = [
    ...["--store-key", await file("store.key", "a key that only this test knows, of 50 characters..")],
    ...["--credentials", await file("credentials", credentials)],
  ];
  vi.stubEnv("TEPUI_PRINCIPAL", "services");
  vi.stubEnv("TEPUI_SECRET", "services-password");
  const agentFlags = ["--credential", await file("agent", "agent agent-password\n")];
  cluster = await startTestCluster({ masters: 1, masterFlags, agentFlags, hasServices: true });
  await cluster.ready();
  await eventually("the services to start", async () => (await as("admin", "secret", "ls")).code === 0);
  await outputOf("admin", "namespace", "create", "shop", ...PROCESSES);
  for (const role of ["developer", "viewer"] as const)
    tokens[role] = (
      await outputOf("admin", "tokens", "create", role, "--namespace", "shop", "--role", role)
    ).trim();
});

afterAll(async () => {
  await cluster?.destroy();
  vi.unstubAllEnvs();
  await rm(directory, { recursive: true, force: true });
}, 60_000);

test("a developer deploys with relative names, and a viewer sees the service without its values", async () => {
  const abort = new AbortController();
  onTestFinished(() => abort.abort());
  const stream = await request("viewer", "/v2/events", {
    headers: { Accept: "text/event-stream" },
    signal: abort.signal,
  });
  const events: Uint8Array[] = [];
  const sink = new WritableStream({ write: (chunk) => void events.push(chunk) });
  stream.body?.pipeTo(sink).catch(() => undefined);
  await outputOf("admin", "service", "run", "bank/api", "--", "sleep 600");
  await outputOf("developer", "service", "run", "webhook", "--", "sleep 600");
  expect(
    await outputOf("developer", "service", "run", "web", "-e", "A=sesame", "--", "echo hello; sleep 600"),
  ).toContain("/shop/web is running");
  await outputOf("developer", "job", "run", "report", "-e", "A=sesame", "--", "true");
  expect(await outputOf("developer", "logs", "web")).toContain("hello");
  expect(await outputOf("developer", "why", "web")).toContain("/shop/web");
  expect(await outputOf("admin", "service", "ls", "--namespace", "shop")).not.toContain("bank");

  await request("developer", "/v2/apps/shop/web", { method: "PUT", body: '{"instances": 1}' });
  await eventually("the event with the definition", async () =>
    Buffer.concat(events).includes("appDefinition"),
  );
  const { app } = (await (await request("viewer", "/v2/apps/shop/web")).json()) as {
    app: { version: string };
  };
  expect(app).toMatchObject({ role: "shop", env: { A: "(redacted)" } });
  const paths = [
    "/v2/apps",
    "/v2/groups",
    `/v2/apps/shop/web/versions/${app.version}`,
    "/v1/jobs",
    "/scheduler/jobs",
  ];
  const bodies = await Promise.all(paths.map(async (path) => await (await request("viewer", path)).text()));
  for (const body of [...bodies, Buffer.concat(events).toString()]) {
    expect(body).toContain("(redacted)");
    expect(body).not.toMatch(/sesame|bank/);
  }
  const reapplied = await request("developer", "/v2/apps/shop/web", {
    method: "PUT",
    body: JSON.stringify(app),
  });
  expect(await reapplied.text()).toContain("read by a viewer");
}, 120_000);

test("a developer learns nothing about other services from errors", async () => {
  const send = async (method: string, path: string, body: object) => {
    const response = await request("developer", path, { method, body: JSON.stringify(body) });
    return `${response.status} ${await response.text()}`;
  };
  expect(await send("DELETE", "/v2/groups", {})).toMatch(/^403 (?!.*bank)/);
  expect(await send("DELETE", "/v2/groups/bank", {})).toBe(
    (await send("DELETE", "/v2/groups/none", {})).replaceAll("none", "bank"),
  );
  expect(await send("POST", "/v2/apps", { id: "/bank/api", cmd: "true" })).toMatch(/^403/);
  expect(await send("POST", "/v2/apps", { id: "/shop/a", cmd: "true", dependencies: ["/bank/api"] })).toMatch(
    /^403/,
  );
});

test("a developer's own framework uses the secrets of the namespace, and no others", async () => {
  await outputOf("developer", "secret", "set", "token", "--from-file", await file("token", "open-sesame"));
  await outputOf("admin", "secret", "set", "bank/token", "--from-file", await file("token", "gold"));
  expect(JSON.parse(await outputOf("developer", "secret", "ls", "--json"))).toMatchObject([
    { name: "shop/token" },
  ]);
  expect(JSON.parse(await outputOf("viewer", "secret", "ls", "--json"))).toEqual([]);
  expect(await outputOf("developer", "run", "--env-secret", "T=token", "--", "echo $T")).toContain(
    "open-sesame",
  );
  const denied = await as("developer", "run", "--env-secret", "T=/bank/token", "--", "echo $T");
  expect(denied.stderr).toContain("change_services");
}, 60_000);

test("volume and network names are relative to the namespace", async () => {
  expect(await outputOf("developer", "volume", "create", "data")).toContain("shop/data");
  expect(await outputOf("developer", "network", "create", "back")).toContain("shop/back");
  expect(await outputOf("developer", "volume", "rm", "data")).toContain("shop/data");
});

test("errors name the missing role, the client's namespace or a similar service", async () => {
  const expected: readonly (readonly [User, string, RegExp])[] = [
    ["viewer", "service scale web 2", /requires the role developer/],
    ["viewer", "logs web", /require the role developer/],
    ["viewer", "secret ls", /requires the role developer/],
    ["developer", "service show /bank/api", /'shop:developer' is a member only of namespace 'shop'\n$/],
    ["developer", "service show Web", /did you mean \/shop\/web\?/],
    ["developer", "service run --name My_App -- true", /use lowercase letters/],
  ];
  for (const [user, line, message] of expected) {
    const { stdout, stderr } = await as(user, ...line.split(" "));
    expect.soft(stdout + stderr, line).toMatch(message);
  }
}, 60_000);

test("a new namespace warns about the existing services and jobs that its policy refuses", async () => {
  await outputOf("admin", "job", "run", "bank.audit", "--", "true");
  const { code, stderr } = await as("admin", "namespace", "create", "Bank");
  expect([code, ...stderr.trim().split("\n")]).toEqual([
    0,
    expect.stringMatching(/^Warning: service \/bank\/api cannot launch.*rule plain-processes/),
    expect.stringMatching(/^Warning: job \/bank\/audit cannot launch.*rule plain-processes/),
    expect.stringMatching(/^Note: 'bank' has no quota limit/),
  ]);
}, 60_000);

test("a stricter policy is reported by a dry run, and by the next launch of a running service", async () => {
  await outputOf("admin", "namespace", "update", "shop", "--deny", "plain-processes");
  const dryRun = await as(
    "developer",
    "service",
    "apply",
    "--dry-run",
    await file("a.yaml", "id: a\ncmd: sleep 1\n"),
  );
  expect(dryRun.stderr).toMatch(/a\.yaml: \/container: .*rule plain-processes/);
  expect((await as("developer", "job", "run", "report")).stderr).toContain("rule plain-processes");
  await outputOf("developer", "stop", "web");
  const isExplained = async () =>
    (await outputOf("developer", "why", "web")).includes("rule plain-processes");
  await eventually("why to name the rule", isExplained);
  expect(await outputOf("developer", "service", "show", "web")).toContain("rule plain-processes");
}, 60_000);

test("a namespace with definitions or secrets is deleted only with --force", async () => {
  await outputOf("admin", "namespace", "create", "old", ...PROCESSES);
  await outputOf(
    "admin",
    "service",
    "apply",
    await file("idle.yaml", "id: /old/idle\ncmd: sleep 1\ninstances: 0\n"),
  );
  await outputOf("admin", "job", "run", "old.report", "--", "true");
  await outputOf("admin", "secret", "set", "old/token", "--from-file", await file("token", "gold"));
  expect(await as("admin", "namespace", "rm", "old")).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("has services: /old/idle; jobs: /old/report; secrets: old/token."),
  });
  expect(await as("admin", "namespace", "rm", "old", "--force")).toMatchObject({ code: 0, stderr: "" });
  await outputOf("admin", "namespace", "create", "empty");
  expect(await outputOf("admin", "namespace", "rm", "empty")).toContain("Deleted");
}, 60_000);
