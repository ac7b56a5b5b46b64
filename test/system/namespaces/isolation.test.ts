// Calls every route of masters, agents and services as members, and searches the responses for what they must not see.
// Guards: access.
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import { SERVICES_ROUTES } from "../../../scripts/docs/http/services-routes.ts";
import { PATH_NAMES } from "../../../src/api/endpoints/routes.ts";
import { AGENT_CALLS, AGENT_PATHS } from "../../../src/contract/calls/agent-calls.ts";
import { MASTER_CALLS, SCHEDULER_CALLS } from "../../../src/contract/calls/master-calls.ts";
import { eventually } from "../../support/cluster.ts";
import {
  ENV_VALUE,
  headersOf,
  LOG_LINE,
  MARKER,
  request,
  startTwoTeams,
  type TwoTeams,
  USERS,
  type User,
} from "../../support/two-teams.ts";
import {
  agentCalls,
  agentPaths,
  masterCalls,
  masterPaths,
  type Probe,
  type Work,
  withOthers,
} from "./routes.ts";

let teams: TwoTeams;
let work: Work;

beforeAll(async () => {
  teams = await startTwoTeams(3);
  const { agent_id, container_status } = await teams.scheduler.until("hush-live", "TASK_RUNNING");
  work = {
    agentId: agent_id?.value ?? "",
    frameworkId: teams.scheduler.framework.id() ?? "",
    containerId: container_status?.container_id?.value ?? "",
  };
});

// A stall of a busy machine can cause an election.
beforeEach(async () => {
  teams.master = `http://${(await teams.cluster.ready()).api}`;
});

afterAll(() => teams?.destroy());

interface Request {
  readonly name: string;
  readonly use?: Probe["use"];
  readonly method: string;
  readonly url: string;
  readonly body?: unknown;
}

function callRequests(server: string, probes: ReturnType<typeof masterCalls>): readonly Request[] {
  return Object.entries(probes).map(([type, { use, body }]) => ({
    name: type,
    use,
    method: "POST",
    url: `${server}/api/v1`,
    body: { type, [type.toLowerCase()]: body },
  }));
}

function pathRequests(server: string, probes: ReturnType<typeof masterPaths>): readonly Request[] {
  return Object.entries(probes).flatMap(([name, { use, body, suffixes = [""] }]) => {
    const [, method = "GET", path] = /^(?:ANY |(\w+) )?(.*)/.exec(name) ?? [];
    return suffixes.map((suffix) => ({
      name: name + suffix,
      use,
      method,
      url: server + path + suffix,
      ...(method === "GET" ? {} : { body }),
    }));
  });
}

function servicesRequests(): readonly Request[] {
  return SERVICES_ROUTES.filter(({ path }) => path !== "/v2/events").map(({ method, path }) => {
    const filled = path.replace("{id+}", "hush/web").replaceAll(/\{\w+\}/g, "hush.report");
    const hasBody = method !== "GET" && method !== "HEAD";
    const rest = { url: teams.services + filled, ...(hasBody ? { body: {} } : {}) };
    return { name: `${method} ${path}`, method, ...rest };
  });
}

/** The master's come last, because they include the teardown. */
function allRequests(): readonly Request[] {
  const { master, agent } = teams;
  const followerReads = ["/state", "/tasks", "/roles"].map((path) => `${path}?from=here`);
  return [
    ...pathRequests(
      agent,
      withOthers(
        AGENT_PATHS.map(({ path }) => path),
        agentPaths(work),
      ),
    ),
    ...callRequests(
      agent,
      withOthers(
        AGENT_CALLS.map(({ type }) => type),
        agentCalls(work),
      ),
    ),
    ...servicesRequests(),
    ...pathRequests(master, Object.fromEntries(followerReads.map((path) => [path, { use: "list" }]))),
    ...callRequests(master, withOthers(Object.keys(MASTER_CALLS), masterCalls(work))),
    ...pathRequests(master, withOthers(PATH_NAMES, masterPaths(work))),
  ];
}

/** Reads a stream only up to the end of its first record. */
async function send(user: User, { name, method, url, body }: Request) {
  if (name !== "SUBSCRIBE" && name !== "ATTACH_CONTAINER_INPUT")
    return await request(user, url, method, body);
  const json = JSON.stringify(body);
  const records = { "Content-Type": "application/recordio", "Message-Content-Type": "application/json" };
  const response = await fetch(url, {
    method,
    headers: { ...headersOf(user), ...(name === "SUBSCRIBE" ? {} : records) },
    body: name === "SUBSCRIBE" ? json : `${json.length}\n${json}`,
  });
  let text = "";
  for await (const chunk of response.body ?? []) {
    text += Buffer.from(chunk).toString();
    if (text.length > Number.parseInt(text, 10)) break;
  }
  return { status: response.status, url: response.url, text };
}

/** Everything that a request could change, as the cluster's admin sees it. */
async function snapshot(): Promise<unknown> {
  const { master, services } = teams;
  const get = async (url: string) => JSON.parse((await request("admin", url)).text);
  const { slaves, frameworks } = await get(`${master}/state`);
  const { tasks } = await get(`${master}/tasks`);
  const { apps } = await get(`${services}/v2/apps`);
  return {
    agents: slaves.map(({ active, reserved_resources }: Record<string, unknown>) => [
      active,
      reserved_resources,
    ]),
    frameworks: frameworks.map(({ id, principal }: Record<string, unknown>) => [id, principal]),
    tasks: tasks.map(({ id, state }: Record<string, unknown>) => [id, state]),
    apps: apps.map(({ id, version }: Record<string, unknown>) => [id, version]),
    jobs: await get(`${services}/v1/jobs`),
    orders: (await get(`${master}/tepui/v1/orders`)).orders.filter(
      ({ kind }: { kind: string }) => kind !== "TokenCreated",
    ),
  };
}

/** An error may repeat the names in the request. */
function withoutEcho(error: string, { url, body }: Request): string {
  const sent = JSON.stringify([url, body]);
  return error.replace(/hush-live|hush(?![\w-])|shop/g, (name) => (sent.includes(name) ? "" : name));
}

/** Returns a line for each request with a forbidden text in its response. */
async function findViolations(user: User, forbidden: readonly string[]): Promise<readonly string[]> {
  const violations: string[] = [];
  for (const each of allRequests()) {
    const { status, text } = await send(user, each);
    const rest = status < 400 ? text : withoutEcho(text, each);
    for (const word of forbidden.filter((candidate) => rest.includes(candidate)))
      violations.push(`${each.name}: ${rest.substr(Math.max(0, rest.indexOf(word) - 100), 160)}`);
  }
  return violations;
}

test("a developer of another namespace sees and changes nothing", async () => {
  const before = await snapshot();
  const forbidden = [MARKER, ENV_VALUE, LOG_LINE, work.containerId, `"${work.frameworkId}"`];
  expect(await findViolations("outsider", forbidden)).toEqual([]);
  expect(await snapshot()).toEqual(before);
});

test("a viewer sees no environment values or logs, and changes nothing", async () => {
  const before = await snapshot();
  expect(await findViolations("viewer", [ENV_VALUE, LOG_LINE, "shop"])).toEqual([]);
  expect(await snapshot()).toEqual(before);
});

test("members see their own work wherever the cluster's admin does", async () => {
  const lists = allRequests().filter(({ use, url }) => use === "list" || url.includes("/history/"));
  const withText = async (user: User, text: string): Promise<readonly string[]> => {
    const texts = await Promise.all(lists.map(async (each) => (await send(user, each)).text));
    return lists.filter((_, i) => texts[i]?.includes(text)).map(({ name }) => name);
  };
  for (const [user, text] of [
    ["viewer", "hush-live"],
    ["viewer", "hush_web"],
    ["teammate", ENV_VALUE],
  ] as const) {
    const expected = await withText("admin", text);
    expect(expected.length).toBeGreaterThan(5);
    expect(await withText(user, text), text).toEqual(expected);
  }
});

test("the services appear with only the member's part, and pages of tasks are full", async () => {
  const get = async (path: string) => JSON.parse((await request("outsider", teams.master + path)).text);
  const marathon = { name: "marathon", used_resources: { cpus: 0.1, mem: 32 } };
  const named = async (path: string) =>
    (await get(path)).frameworks.find(({ name }: { name: string }) => name === "marathon");
  expect(await named("/state")).toMatchObject({ ...marathon, roles: ["shop"] });
  expect(await named("/state-summary")).toMatchObject({ ...marathon, TASK_RUNNING: 1 });
  expect((await get("/slaves")).slaves).toMatchObject([{ used_resources: { cpus: 0.4 } }]);
  expect((await get("/tasks?limit=1")).tasks).toMatchObject([{ role: "shop" }]);
});

test("a follower's read replica filters lists and the event stream as the leader does", async () => {
  const follower = teams.cluster.apis.map((api) => `http://${api}`).find((url) => url !== teams.master);
  const paths = ["/state", "/state-summary", "/tasks", "/frameworks", "/slaves"];
  const calls = ["GET_STATE", "GET_TASKS", "GET_FRAMEWORKS", "GET_AGENTS", "GET_EXECUTORS", "SUBSCRIBE"];
  const reads = [
    ...paths.map((path) => ({ name: path, method: "GET", url: path })),
    ...calls.map((type) => ({ name: type, method: "POST", url: "/api/v1", body: { type } })),
  ];
  const words = [MARKER, "hush-live", "shop", ENV_VALUE];
  const wordsIn = ({ text }: { text: string }) => words.filter((word) => text.includes(word));
  // All users ask at once, because the replica shares a response between identical requests.
  const check = async (user: User, read: (typeof reads)[number], forbidden: readonly string[]) => {
    const here = await send(user, { ...read, url: `${follower}${read.url}?from=here` });
    const fromLeader = await send(user, { ...read, url: teams.master + read.url });
    const label = `${user} ${read.name}`;
    expect([here.status, here.url], label).toEqual([200, `${follower}${read.url}?from=here`]);
    expect(wordsIn(here), label).toEqual(wordsIn(fromLeader));
    for (const word of forbidden) expect(here.text, label).not.toContain(word);
  };
  await Promise.all(
    reads.flatMap((read) => [
      check("admin", read, []),
      check("outsider", read, [MARKER, ENV_VALUE]),
      check("viewer", read, ["shop", ENV_VALUE]),
      check("teammate", read, ["shop"]),
    ]),
  );
  for (const { name, url, ...rest } of allRequests().filter(({ url }) => url.includes("/history/"))) {
    const here = { ...rest, name, url: url.replace(teams.master, `${follower}`) };
    const { status, text } = await send("outsider", here);
    expect(status < 400 ? text : withoutEcho(text, here), name).not.toContain(MARKER);
  }
});

function subscribe(user: User, info: object, id?: string) {
  const capabilities = [{ type: "MULTI_ROLE" }];
  const withId = id === undefined ? {} : { id: { value: id } };
  const framework_info = { user: "root", name: "probe", roles: ["shop"], capabilities, ...withId, ...info };
  const body = { type: "SUBSCRIBE", framework_id: withId.id, subscribe: { framework_info } };
  return send(user, { name: "SUBSCRIBE", method: "POST", url: `${teams.master}/api/v1/scheduler`, body });
}

test("a member registers frameworks only in its namespaces, and cannot act for another framework", async () => {
  const before = await snapshot();
  const refused: readonly (readonly [User, object, string, string?])[] = [
    ["outsider", { roles: [MARKER] }, "not authorized"],
    ["outsider", { roles: ["shop", "*"] }, "not authorized"],
    ["outsider", { roles: [] }, "not authorized"],
    ["outsider", { name: "marathon" }, "belong to no namespace"],
    ["outsider", { name: "jobs" }, "belong to no namespace"],
    ["outsider", {}, "Framework has been removed", work.frameworkId],
    ["outsider", {}, "Framework has been removed", "unknown"],
    ["viewer", { roles: [MARKER] }, "not authorized"],
  ];
  for (const [user, info, message, id] of refused)
    expect((await subscribe(user, info, id)).text, JSON.stringify(info)).toContain(message);
  for (const type of Object.keys(SCHEDULER_CALLS)) {
    const call = { type, framework_id: { value: work.frameworkId } };
    const { status, text } = await request("outsider", `${teams.master}/api/v1/scheduler`, "POST", call);
    expect([status, text.includes(USERS.owner)], type).toEqual([400, false]);
  }
  expect(await snapshot()).toEqual(before);
  expect((await subscribe("outsider", { roles: ["shop/batch"] })).text).toContain("SUBSCRIBED");
});

test("why explains a waiting service without naming its competitors, and the timeline shows its deployment", async () => {
  const app = { id: "/shop/big", role: "shop", cmd: "true", cpus: 0.1, mem: 32, disk: 1050 };
  await request("outsider", `${teams.services}/v2/apps`, "POST", app);
  const get = async (user: User, path: string) =>
    (await request(user, `${teams.master}/tepui/v1/${path}`)).text;
  const why = "why?subject=marathon&needs=disk:1050";
  await eventually("the services to compete", async () => (await get("outsider", why)).includes("competes"));
  expect(await get("admin", why)).toContain(MARKER);
  expect(await get("outsider", why)).toContain("(other)");
  const others = [
    "history/why?subject=/shop/big",
    "history/why?subject=/shop/big&brief=true",
    "history/waiting",
  ];
  for (const path of [why, ...others, "history/marks"])
    expect(await get("outsider", path), path).not.toContain(MARKER);
  expect(await get("outsider", "history/marks")).toContain("/shop/big");
  await request("outsider", `${teams.services}/v2/apps/shop/big?force=true`, "DELETE");
});

test("the event stream carries only the tasks of the member's namespaces", async () => {
  const { master, services } = teams;
  const call = { method: "POST", headers: headersOf("outsider"), body: '{"type":"SUBSCRIBE"}' };
  const { body } = await fetch(`${master}/api/v1`, call);
  await teams.scheduler.launch({ id: "hush-later", cpus: 0.1, mem: 32, command: "true" });
  await teams.scheduler.until("hush-later", "TASK_FINISHED");
  const { frameworks } = JSON.parse((await request("outsider", `${master}/frameworks`)).text);
  const [task] = frameworks.flatMap(({ tasks }: { tasks: unknown[] }) => tasks);
  await request("outsider", `${services}/v2/apps/shop/web`, "DELETE");
  let text = "";
  for await (const chunk of body ?? []) {
    text += Buffer.from(chunk).toString();
    if (new RegExp(`TASK_UPDATED.*${task.id}.*TASK_KILLED`).test(text)) break;
  }
  expect(text).not.toContain(MARKER);
});

test("a teammate reads the logs, runs commands, creates volumes and tears down the framework", async () => {
  const failures: string[] = [];
  // The legacy endpoints run the same calls, and the framework can be torn down only once.
  const requests = allRequests().filter(({ use, name }) => use === "work" && !name.startsWith("POST /"));
  for (const each of requests) {
    const { status, text } = await send("teammate", each);
    if (status === 401 || status === 403) failures.push(`${each.name}: ${status} ${text}`);
    if (each.name.startsWith("/files/read")) expect(text).toContain(LOG_LINE);
    if (/^(TEARDOWN|CREATE|LAUNCH)/.test(each.name))
      expect(status, `${each.name}: ${text}`).toBeLessThan(300);
  }
  expect(failures).toEqual([]);
});

// After the teardown, because the framework held the agent's resources in offers.
test("pods and the services' event stream show only the member's namespaces", async () => {
  const { services } = teams;
  const streams = await Promise.all(
    (["outsider", "viewer"] as const).map((user) =>
      fetch(`${services}/v2/events`, { headers: { ...headersOf(user), Accept: "text/event-stream" } }),
    ),
  );
  const pod = (id: string) => ({
    id,
    environment: { PASSWORD: id.includes(MARKER) ? ENV_VALUE : "none" },
    containers: [{ name: "c", resources: { cpus: 0.1, mem: 32 }, exec: { command: { shell: "sleep 600" } } }],
  });
  const deploy = async (user: User, id: string) => {
    expect(await request(user, `${services}/v2/pods`, "POST", pod(id))).toMatchObject({ status: 201 });
    const status = async () =>
      JSON.parse((await request(user, `${services}/v2/pods${id}::status`)).text).status;
    await eventually(`${id} to run`, async () => (await status()) === "STABLE");
  };
  await Promise.all([deploy("teammate", "/hush/pod"), deploy("outsider", "/shop/pod")]);
  const read = async (user: User, path: string) => (await request(user, `${services}/v2/pods${path}`)).text;
  for (const path of ["", "/::status"]) {
    expect(await read("outsider", path)).toMatch(/^(?!.*hush).*\/shop\/pod/s);
    expect(await read("viewer", path)).toMatch(/^(?!.*(shop|swordfish)).*\/hush\/pod/s);
    expect(await read("teammate", path)).toContain(ENV_VALUE);
  }
  for (const path of ["/hush/pod", "/hush/pod::status", "/hush/pod::versions"])
    expect(await read("outsider", path)).toBe(
      (await read("outsider", path.replace("pod", "none"))).replace("none", "pod"),
    );
  expect((await request("outsider", `${services}/v2/pods`, "POST", pod("/hush/other"))).status).toBe(403);
  expect((await request("viewer", `${services}/v2/pods/hush/pod`, "DELETE")).status).toBe(403);
  await request("teammate", `${services}/v2/pods/hush/pod?force=true`, "DELETE");
  await request("outsider", `${services}/v2/pods/shop/pod?force=true`, "DELETE");
  const [outsider, viewer] = await Promise.all(
    streams.map(async ({ body }) => {
      let text = "";
      for await (const chunk of body ?? []) {
        text += Buffer.from(chunk).toString();
        if (text.includes("pod_deleted_event") && text.includes("Killed")) break;
      }
      return text;
    }),
  );
  expect(outsider).toMatch(/^(?!.*hush).*pod_created_event.*\/shop\/pod/s);
  expect(viewer).toMatch(/^(?!.*(shop|swordfish)).*pod_created_event.*\/hush\/pod/s);
});
