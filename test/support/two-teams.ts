// A secured cluster with the namespaces `hush` and `shop`, each with members and running work.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually, startTestCluster } from "./cluster.ts";
import { ManualScheduler } from "./manual-scheduler.ts";
import { tepui } from "./tepui.ts";

/** The namespace's name, which is also part of the name of everything in it. */
export const MARKER = "hush";
/** The value of an environment variable of its tasks. */
export const ENV_VALUE = "swordfish";
/** What its tasks print. Their commands do not contain it. */
export const LOG_LINE = "printed-42";

/** `owner` runs the namespace's framework, `teammate` is its admin, and `outsider` is a developer of `shop`. */
export const USERS = {
  admin: "admin",
  owner: "hushowner",
  teammate: "hushmate",
  viewer: "hushviewer",
  outsider: "kim",
} as const;

export type User = keyof typeof USERS;
export type TwoTeams = Awaited<ReturnType<typeof startTwoTeams>>;

const COMMAND = "echo printed-$((40 + 2)); sleep 600";
const SIZE = { cpus: 0.1, mem: 32 };
const ALLOWED = ["plain-processes", "host-network", "root=all"].flatMap((rule) => ["--allow", rule]);

export function credentialsOf(user: User) {
  return { username: USERS[user], password: `${USERS[user]}-secret` };
}

export function headersOf(user: User): Record<string, string> {
  const { username, password } = credentialsOf(user);
  const json = "application/json";
  return { Authorization: `Basic ${btoa(`${username}:${password}`)}`, "Content-Type": json, Accept: json };
}

/** @param body a string is sent as it is, anything else as JSON */
export async function request(user: User, url: string, method = "GET", body?: unknown) {
  const encoded = typeof body === "string" ? body : JSON.stringify(body);
  const response = await fetch(url, { method, headers: headersOf(user), body: encoded ?? null });
  return { status: response.status, url: response.url, text: await response.text() };
}

export async function startTwoTeams(masters = 1) {
  const directory = await mkdtemp(join(tmpdir(), "tepui-two-teams-"));
  const members = Object.values(USERS).map((name) => [name, name === "admin" ? "admin" : "member"]);
  const lines = [...members, ["services", "framework"], ["agents", "agent"]].map(
    ([name, role]) => `${name} ${name}-secret ${role}\n`,
  );
  await writeFile(join(directory, "credentials"), lines.join(""), { mode: 0o600 });
  await writeFile(join(directory, "agent"), "agents agents-secret\n", { mode: 0o600 });
  Object.assign(process.env, { TEPUI_PRINCIPAL: "services", TEPUI_SECRET: "services-secret" });
  const cluster = await startTestCluster({
    masters,
    hasStableLeader: masters > 1,
    hasServices: true,
    masterFlags: ["--credentials", join(directory, "credentials")],
    agentFlags: [
      ...["--credential", join(directory, "agent")],
      ...["--resources", `cpus:4;mem:1024;disk:1000;disk(${MARKER}):100`],
    ],
  });
  const leader = await cluster.ready();
  const [master, agent, services] = [leader, cluster.agents[0], cluster.services].map(
    (each) => `http://${each?.api}`,
  ) as [string, string, string];
  const env = { TEPUI_PRINCIPAL: "admin", TEPUI_SECRET: "admin-secret", TEPUI_MASTER: cluster.apis.join() };
  const { owner, teammate, viewer, outsider } = USERS;
  const created = await Promise.all(
    [
      [MARKER, "--guarantee", "cpus:1", "--developer", owner, "--admin", teammate, "--viewer", viewer],
      ["shop", "--limit", "cpus:2", "--developer", outsider],
    ].map((flags) => tepui(["namespace", "create", ...flags, ...ALLOWED], { env })),
  );
  for (const { code, stderr } of created) if (code !== 0) throw new Error(stderr);
  await mustSucceed("admin", `${master}/weights`, "PUT", [{ role: MARKER, weight: 2 }]);
  await eventually("the jobs", async () => (await request("admin", `${services}/v1/jobs`)).status === 200);
  await deploy(services);
  await eventually("the services and the job", async () => {
    const { text } = await request("admin", `${master}/tasks`);
    return (JSON.parse(text).tasks as { state: string }[]).filter(isRunning).length === 3;
  });
  const scheduler = await startFramework(cluster.apis);
  return {
    cluster,
    master,
    agent,
    services,
    scheduler,
    async destroy() {
      await scheduler.framework.stop();
      await cluster.destroy();
      await rm(directory, { recursive: true });
    },
  };
}

function isRunning({ state }: { readonly state: string }): boolean {
  return state === "TASK_RUNNING";
}

async function mustSucceed(...args: Parameters<typeof request>): Promise<void> {
  const { status, text } = await request(...args);
  if (status >= 300) throw new Error(`${args[1]}: ${status} ${text}`);
}

async function deploy(services: string): Promise<void> {
  const run = { cmd: COMMAND, ...SIZE, disk: 0 };
  const secretRun = { ...run, env: { PASSWORD: ENV_VALUE } };
  await mustSucceed("admin", `${services}/v2/apps`, "POST", { id: "/hush/web", role: MARKER, ...secretRun });
  await mustSucceed("admin", `${services}/v2/apps`, "POST", { id: "/shop/web", role: "shop", ...run });
  await mustSucceed("admin", `${services}/v1/jobs`, "POST", { id: "hush.report", run: secretRun });
  await mustSucceed("admin", `${services}/v1/jobs/hush.report/runs`, "POST");
}

/** Runs the task `hush-live` and completes `hush-done`. The framework then holds an offer. */
async function startFramework(apis: readonly string[]): Promise<ManualScheduler> {
  Object.assign(process.env, { TEPUI_PRINCIPAL: USERS.owner, TEPUI_SECRET: credentialsOf("owner").password });
  const scheduler = new ManualScheduler({ apis }, { name: "hush-framework", roles: [MARKER] });
  await scheduler.start();
  // A task's command is in no response, but its health check is.
  const environment = { variables: [{ name: "PASSWORD", value: ENV_VALUE }] };
  const health_check = {
    type: "COMMAND",
    delay_seconds: 600,
    command: { value: "true", environment },
  } as const;
  await scheduler.launch({ id: "hush-live", ...SIZE, command: COMMAND }, { info: { health_check } });
  await scheduler.launch({ id: "hush-done", ...SIZE, command: "echo printed-$((40 + 2))" });
  await scheduler.until("hush-live", "TASK_RUNNING");
  await scheduler.until("hush-done", "TASK_FINISHED");
  return scheduler;
}
