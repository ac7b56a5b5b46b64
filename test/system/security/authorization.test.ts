// Two teams on a secured cluster: each may launch only what its ACLs allow, and no route exposes the other's work.
// Guards: access.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { chromium } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { SERVICES_ROUTES } from "../../../scripts/docs/http/services-routes.ts";
import { PATH_NAMES } from "../../../src/api/endpoints/routes.ts";
import { AGENT_CALLS, AGENT_PATHS } from "../../../src/contract/calls/agent-calls.ts";
import { MASTER_CALLS } from "../../../src/contract/calls/master-calls.ts";
import { signIn } from "../../support/browser.ts";
import { eventually, startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { tepui } from "../../support/tepui.ts";

/** Appears in the bank team's names, commands, output and store. No response to another user may contain it. */
const MARKER = "hushhush";
const USERS = {
  admin: "admin",
  services: "framework",
  kim: "framework",
  olga: "operator",
  nina: "framework",
};
const only = (...values: string[]) => ({ values });
const ACLS = {
  run_tasks: [
    { principals: only("kim"), users: only("nobody") },
    { principals: only("kim"), users: { type: "NONE" } },
  ],
  change_services: [{ principals: only("kim"), services: only("/shop/%") }],
  view_services: [
    { principals: only("olga"), services: only("/shop/%") },
    { principals: only("olga"), services: { type: "NONE" } },
  ],
  use_stores: [
    { principals: only("olga"), store_owners: only("services") },
    { principals: only("olga"), store_owners: { type: "NONE" } },
  ],
};

let cluster: TestCluster;
let directory: string;
let master: string;
let services: string;
let bankTask: { id: string; framework_id: string };

async function request(user: string, url: string, method = "GET", body?: object) {
  const headers = {
    Authorization: `Basic ${btoa(`${user}:${user}-secret`)}`,
    "Content-Type": "application/json",
  };
  const response = await fetch(url, { method, headers, ...(body && { body: JSON.stringify(body) }) });
  return { status: response.status, text: await response.text() };
}

function cli(user: string, ...args: string[]) {
  const env = { TEPUI_PRINCIPAL: user, TEPUI_SECRET: `${user}-secret`, TEPUI_MASTER: cluster.apis.join() };
  return tepui(args, { env });
}

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "tepui-authorization-"));
  const file = (name: string): string => join(directory, name);
  const lines = Object.entries({ ...USERS, agents: "agent" }).map(
    ([name, role]) => `${name} ${name}-secret ${role}\n`,
  );
  await writeFile(file("credentials"), lines.join(""), { mode: 0o600 });
  await writeFile(file("agent"), "agents agents-secret\n", { mode: 0o600 });
  Object.assign(process.env, { TEPUI_PRINCIPAL: "services", TEPUI_SECRET: "services-secret" });
  cluster = await startTestCluster({
    masters: 1,
    hasServices: true,
    masterFlags: ["--credentials", file("credentials"), "--acls", JSON.stringify(ACLS)],
    agentFlags: ["--credential", file("agent")],
  });
  await cluster.ready();
  master = `http://${cluster.apis[0]}`;
  services = `http://${cluster.services?.api}`;
  await eventually("the jobs", async () => (await request("admin", `${services}/v1/jobs`)).status === 200);
  const run = { cmd: `echo ${MARKER}; sleep 600`, cpus: 0.1, mem: 32, disk: 0 };
  await request("admin", `${services}/v2/apps`, "POST", { id: `/bank/${MARKER}`, ...run });
  await request("admin", `${services}/v2/apps`, "POST", {
    id: "/shop/web",
    ...run,
    cmd: "echo open; sleep 600",
  });
  await request("admin", `${services}/v1/jobs`, "POST", { id: `bank.${MARKER}`, run });
  await request("admin", `${services}/v1/jobs/bank.${MARKER}/runs`, "POST");
  await request("admin", `${master}/tepui/v1/stores/ledger`, "POST", { put: { [MARKER]: MARKER } });
  await request("admin", `${services}/v2/secrets/bank/${MARKER}`, "PUT", { value: MARKER });
  bankTask = await eventually("three running tasks", async () => {
    const { tasks } = JSON.parse((await request("admin", `${master}/tasks`)).text) as {
      tasks: (typeof bankTask & { state: string })[];
    };
    const running = tasks.filter(({ state }) => state === "TASK_RUNNING");
    return running.length === 3 && running.find(({ id }) => id.startsWith("bank_"));
  });
});

afterAll(async () => {
  await cluster?.destroy();
  await rm(directory, { recursive: true });
});

test("services and jobs need run_tasks for their user, and the path of each secret", async () => {
  const app = { id: "/shop/new", cmd: "true", instances: 0 };
  const job = { cmd: "true", cpus: 0.1, mem: 32, disk: 0 };
  const secret = (source: string) => ({
    user: "nobody",
    env: { A: { secret: "a" } },
    secrets: { a: { source } },
  });
  const pod = {
    id: "/shop/pod",
    containers: [{ name: "a", resources: { cpus: 0.1, mem: 32 }, exec: { command: { shell: "true" } } }],
  };
  const docker = { type: "DOCKER", docker: { image: "x", parameters: [{ key: "user", value: "0:0" }] } };
  await request("admin", `${services}/v1/jobs`, "POST", { id: "shop.root", run: job });
  const refused: [string, string, object | undefined, string][] = [
    ["POST", "/v2/apps", app, "rule 2 of run_tasks"],
    ["POST", "/v2/apps", { ...app, user: "nobody", container: docker }, "run_tasks root"],
    ["POST", "/v2/apps", { ...app, ...secret("bank/password") }, "secret bank/password"],
    ["POST", "/v2/pods", pod, "run_tasks root"],
    ["POST", "/v2/groups", { id: "/shop/g", apps: [{ ...app, id: "a" }] }, "run_tasks root"],
    ["POST", "/v2/apps/shop/web/restart", undefined, "run_tasks root"],
    ["POST", "/v1/jobs", { id: "shop.a", run: job }, "run_tasks root"],
    [
      "POST",
      "/v1/jobs",
      { id: "shop.a", run: { ...job, ...secret("bank/password") } },
      "secret bank/password",
    ],
    ["POST", "/v1/jobs", { id: "bank.a", run: { ...job, user: "nobody" } }, "change_services /bank/a"],
    ["POST", "/v1/jobs/shop.root/runs", undefined, "run_tasks root"],
    ["PUT", "/scheduler/job/shop.root", undefined, "run_tasks root"],
  ];
  for (const [method, path, body, reason] of refused)
    expect(await request("kim", services + path, method, body), path).toEqual({
      status: 403,
      text: expect.stringContaining(reason),
    });
  const own = secret("shop/password");
  expect((await request("kim", `${services}/v2/apps`, "POST", { ...app, ...own })).status).toBe(201);
  expect(
    (await request("kim", `${services}/v1/jobs`, "POST", { id: "shop.a", run: { ...job, ...own } })).status,
  ).toBe(201);
});

test("the audit log records the user behind a change and omits rejected requests", async () => {
  const { stdout } = await cli("admin", "state");
  expect(stdout).toContain("kim changed service /shop/new (via services)");
  expect(stdout).toContain("kim defined job /shop/a (via services)");
  expect(stdout).not.toContain("/shop/pod");
  expect((await request("admin", `${master}/tepui/v1/history/events?offers=false`)).text).toContain(
    "[kim changed service /shop/new]",
  );
  expect((await request("admin", `${master}/tepui/v1/history/marks`)).text).toContain(
    "shop/new created by kim",
  );
  expect((await cli("admin", "why", bankTask.id)).stdout).toContain("admin changed service /bank/");
}, 90_000);

test("a rollback requires the permissions for the old version", async () => {
  const url = `${services}/v2/apps/shop/old`;
  const { version } = JSON.parse((await request("admin", url, "PUT", { cmd: "true", instances: 0 })).text);
  expect((await request("kim", `${url}?force=true`, "PUT", { user: "nobody" })).status).toBe(200);
  expect(await request("kim", `${url}?force=true`, "PUT", { version })).toEqual({
    status: 403,
    text: expect.stringContaining("run_tasks root"),
  });
});

test("the operator API's event stream omits another team's tasks", async () => {
  const untilShop = async (user: string, id: string): Promise<string> => {
    const headers = {
      Authorization: `Basic ${btoa(`${user}:${user}-secret`)}`,
      "Content-Type": "application/json",
    };
    const { body } = await fetch(`${master}/api/v1`, {
      method: "POST",
      headers,
      body: '{"type":"SUBSCRIBE"}',
    });
    const run = { cmd: "true", cpus: 0.1, mem: 32, disk: 0 };
    for (const job of [`bank.${MARKER}.${id}`, `shop.${id}`]) {
      await request("admin", `${services}/v1/jobs`, "POST", { id: job, run });
      await request("admin", `${services}/v1/jobs/${job}/runs`, "POST");
    }
    let text = "";
    for await (const chunk of body ?? []) {
      text += Buffer.from(chunk).toString();
      if (new RegExp(`TASK_UPDATED.*shop.${id}.*TASK_FINISHED`).test(text)) break;
    }
    return text;
  };
  expect(await untilShop("admin", "first")).toContain(`${MARKER}.first`);
  expect(await untilShop("olga", "second")).not.toContain(MARKER);
}, 90_000);

/** Returns every read request in the route tables, including the paths under prefix routes. */
function reads(): readonly (readonly [url: string, call?: object])[] {
  const agent = `http://${cluster.agents[0]?.api}`;
  const views =
    "overview agents frameworks tasks roles offers services jobs maintenance waiting events marks span";
  const query = `?search=bank&subject=marathon&embed=activeRuns`;
  const sandbox = `/frameworks/${bankTask.framework_id}/executors/${bankTask.id}/runs/latest`;
  const paths = PATH_NAMES.flatMap((name) => /^(?:GET|ANY) (.*)/.exec(name)?.[1] ?? []);
  const calls = (url: string, types: readonly string[]) =>
    types.filter((type) => type.startsWith("GET_")).map((type) => [`${url}/api/v1`, { type }] as const);
  return [
    ...[
      ...paths.map((path) => `${master}${path}?subject=marathon`),
      ...views.split(" ").map((view) => `${master}/tepui/v1/history/${view}`),
      ...["find", "why"].map((view) => `${master}/tepui/v1/history/${view}${query}`),
      `${master}/tepui/v1/stores/marathon?owner=services`,
      `${master}/tepui/v1/stores/ledger?owner=admin`,
      `${master}/tepui/v1/pass/services/v2/apps`,
      `${master}/tepui/v1/pass/leader/tasks`,
      ...AGENT_PATHS.map(({ path }) => agent + path),
      `${agent}/files/read?offset=0&path=${sandbox}/stdout`,
      ...SERVICES_ROUTES.filter(({ method }) => method === "GET").map(
        ({ path }) => services + path.replace("{id+}", "bank").replaceAll(/\{\w+\}/g, "x"),
      ),
    ].map((url) => [url] as const),
    ...calls(master, Object.keys(MASTER_CALLS)),
    ...calls(
      agent,
      AGENT_CALLS.map(({ type }) => type),
    ),
  ];
}

async function routesWithMarker(user: string): Promise<readonly string[]> {
  const found: string[] = [];
  for (const [url, call] of reads()) {
    const { text } = await request(user, url, call === undefined ? "GET" : "POST", call);
    if (text.includes(MARKER))
      found.push(
        `${url} ${JSON.stringify(call) ?? ""} ${text.substr(Math.max(0, text.indexOf(MARKER) - 80), 120)}`,
      );
  }
  return found;
}

test("no route shows another team's services, jobs, tasks or stores", async () => {
  expect((await routesWithMarker("admin")).length).toBeGreaterThan(25);
  expect({ kim: await routesWithMarker("kim"), olga: await routesWithMarker("olga") }).toEqual({
    kim: [],
    olga: [],
  });
  for (const view of ["services", "tasks", "find?search=shop"])
    expect((await request("kim", `${master}/tepui/v1/history/${view}`)).text).toMatch(/shop.web/);
  for (const path of [
    "why?subject=marathon",
    "history/agents",
    "history/overview",
    "history/why?subject=marathon&brief=true",
  ])
    expect((await request("kim", `${master}/tepui/v1/${path}`)).status, path).toBe(200);
}, 90_000);

test("the CLI works within a user's paths, and names the rule outside them", async () => {
  expect((await cli("kim", "service", "ls")).stdout).toContain("shop/web");
  expect((await cli("kim", "service", "logs", "shop/web")).stdout).toContain("open");
  const run = ["service", "run", "--name", "shop/cli", "--cpus", "0.1", "--mem", "32"];
  expect((await cli("kim", ...run, "--", "sleep", "600")).stderr).toContain("rule 2 of run_tasks");
  expect(await cli("kim", ...run, "--user", "nobody", "--", "sleep", "600")).toMatchObject({ code: 0 });
  expect((await cli("kim", "service", "show", "shop/web")).code).toBe(0);
  expect((await cli("kim", "job", "ls")).stdout).toContain("/shop/root");
  expect((await cli("kim", "service", "show", "bank/db")).stderr).toContain("view_services /bank/db");
  expect((await cli("nina", "service", "ls")).stderr).toContain("the role framework does not have");
}, 90_000);

test("a token needs a role, and a token signs in to the web UI", async () => {
  expect(await cli("admin", "tokens", "create", "x")).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("--role"),
  });
  const { stdout, stderr } = await cli("admin", "tokens", "create", "kim", "--role", "framework");
  expect(stderr).toBe("");
  const browser = await chromium.launch({
    executablePath: "/usr/bin/chromium",
    args: ["--disable-gpu", "--disable-background-networking"],
  });
  try {
    const page = await browser.newPage();
    await page.goto(`${master}/ui/services`);
    await signIn(page, "", stdout);
    await page.getByRole("link", { name: "shop/web", exact: true }).waitFor();
    expect(await page.content()).not.toContain(MARKER);
  } finally {
    await browser.close();
  }
}, 90_000);

test("a framework manages only its own networks, and an operator all of them", async () => {
  const networks = `${master}/tepui/v1/networks`;
  expect((await request("kim", networks, "POST", { name: "kims" })).status).toBe(200);
  expect((await request("nina", `${networks}?owner=kim`, "POST", { name: "forged" })).status).toBe(403);
  expect((await request("nina", networks, "POST", { name: "kims" })).status).toBe(409);
  expect((await request("nina", `${networks}?name=kims&owner=nina`, "DELETE")).status).toBe(403);
  expect((await cli("olga", "network", "create", "shared")).code).toBe(0);
  expect(JSON.parse((await request("nina", networks)).text).networks).toMatchObject([
    { name: "kims", owner: "kim" },
    { name: "shared", owner: "services" },
  ]);
  expect((await cli("olga", "network", "rm", "kims", "shared")).code).toBe(0);
});
