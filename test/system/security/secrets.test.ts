// Tests secrets on a secured cluster: tasks receive them, and no master file or response contains them.
// Guards: access.
import { execFile } from "node:child_process";
import { mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { formatAuthorization } from "../../../src/contract/auth/authorization-header.ts";
import type { Secret } from "../../../src/contract/types.ts";
import { Store } from "../../../src/frameworks/sdk/index.ts";
import { eventually, startTestCluster, TEPUI_COMMAND, type TestCluster } from "../../support/cluster.ts";
import { ManualScheduler } from "../../support/manual-scheduler.ts";
import { tepui } from "../../support/tepui.ts";

const BY_REFERENCE = "referenced-sesame-4711";
const BY_VALUE = "inline-sesame-0815";
const ROLES = { services: "operator", root: "admin", kim: "framework", other: "framework" };
const ACLS = {
  change_services: [
    { principals: { values: ["kim"] }, services: { values: ["/shop/%"] } },
    { principals: { values: ["kim"] }, services: { type: "NONE" } },
  ],
};

let directory: string;
let cluster: TestCluster;

const passwordOf = (principal: string) => `${principal}-password`;
const credentialsOf = (principal: string) => ({ principal, secret: passwordOf(principal) });

function as(principal: string, ...args: readonly string[]) {
  const env = {
    TEPUI_PRINCIPAL: principal,
    TEPUI_SECRET: passwordOf(principal),
    TEPUI_MASTER: cluster.apis.join(),
    TEPUI_SERVICES: cluster.services?.api ?? "",
  };
  return tepui(args, { env });
}

async function file(name: string, content: string): Promise<string> {
  await writeFile(join(directory, name), content, { mode: 0o600 });
  return join(directory, name);
}

/** Concatenates all files under a directory of the cluster. */
async function contentsOf(name: string): Promise<string> {
  const entries = await readdir(join(cluster.dataDirectory, name), { recursive: true, withFileTypes: true });
  const paths = entries.filter((entry) => entry.isFile()).map((entry) => join(entry.parentPath, entry.name));
  return (await Promise.all(paths.map((path) => readFile(path, "latin1").catch(() => "")))).join("\n");
}

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "tepui-secrets-"));
  const lines = Object.entries(ROLES).map(([name, role]) => `${name} ${passwordOf(name)} ${role}\n`);
  const masterFlags = [
    ...["--store-key", await file("store.key", "a key that only this test knows, of 50 characters..")],
    ...["--credentials", await file("credentials", `${lines.join("")}agent agent-password agent\n`)],
    ...["--acls", await file("acls.json", JSON.stringify(ACLS)), "--snapshot-interval", "10"],
  ];
  vi.stubEnv("TEPUI_PRINCIPAL", "services");
  vi.stubEnv("TEPUI_SECRET", passwordOf("services"));
  const agentFlags = ["--credential", await file("agent", "agent agent-password\n")];
  cluster = await startTestCluster({ masters: 1, masterFlags, agentFlags, hasServices: true });
  await cluster.ready();
});

afterAll(async () => {
  await cluster?.destroy();
  vi.unstubAllEnvs();
  await rm(directory, { recursive: true, force: true });
}, 60_000);

test("a user manages the secrets of their own paths, and a service gets them by reference", async () => {
  const value = await file("value", BY_REFERENCE);
  await eventually("the services to start", async () => (await as("root", "secret", "ls")).code === 0);
  expect(await as("kim", "secret", "set", "shop/password", "--from-file", value)).toMatchObject({ code: 0 });
  const denied = await as("kim", "secret", "set", "bank/password", "--from-file", value);
  expect(denied.stderr).toContain("change_services /bank/password");
  const listed = await as("root", "secret", "ls", "--json");
  expect(JSON.parse(listed.stdout)).toEqual([
    { name: "shop/password", version: expect.any(Number), usedBy: [], oldVersions: [] },
  ]);

  const seen = join(directory, "seen");
  const app = {
    id: "/shop/web",
    cpus: 0.1,
    mem: 32,
    cmd: `printf %s "$PASSWORD" > ${seen}; sleep 600`,
    secrets: { password: { source: "shop/password" } },
    env: { PASSWORD: { secret: "password" } },
  };
  expect(await as("root", "service", "apply", await file("app.json", JSON.stringify(app)))).toMatchObject({
    code: 0,
  });
  await eventually("the secret in the task", async () => (await readFile(seen, "utf8")) === BY_REFERENCE);
  const log = await tepui(["log", "cat", "--json", join(cluster.dataDirectory, "m1")]);
  expect(log.stdout).toContain("marathon/secret-version/shop/password@");
}, 120_000);

test("store put works with a password in TEPUI_SECRET, and creates no second store of the services", async () => {
  expect(await as("root", "store", "put", "notes", "a", "b")).toMatchObject({ code: 0, stderr: "" });
  const second = await as("root", "store", "put", "marathon", "secret/x", "y");
  expect(second.code).toBe(1);
  expect(second.stderr).toMatch(/belongs to services.*tepui secret set/);
}, 60_000);

test("any framework passes secrets by value, or refers to its own store and to no other", async () => {
  const credentials = credentialsOf("other");
  const store = new Store({ masters: cluster.apis, name: "mine", credentials });
  await store.change({ put: { token: { value: BY_REFERENCE, secret: true } } });
  const scheduler = new ManualScheduler(cluster, { name: "other", credentials });
  onTestFinished(() => scheduler.stop());
  await scheduler.start();
  const launch = (id: string, secret: Secret) => {
    const value = `printf %s "$TOKEN" > ${join(directory, id)}`;
    const command = {
      value,
      environment: { variables: [{ name: "TOKEN", type: "SECRET", secret } as const] },
    };
    return scheduler.launch({ id, cpus: 0.1, mem: 32, command: value }, { info: { command } });
  };
  await launch("inline", { value: { data: Buffer.from(BY_VALUE) } });
  await launch("own", { type: "REFERENCE", reference: { name: "mine", key: "token" } });
  await launch("foreign", { type: "REFERENCE", reference: { name: "marathon/secret/shop/password" } });
  for (const [id, value] of [
    ["inline", BY_VALUE],
    ["own", BY_REFERENCE],
  ] as const) {
    await scheduler.until(id, "TASK_FINISHED");
    expect(await readFile(join(directory, id), "utf8")).toBe(value);
  }
  const { message } = await scheduler.until("foreign", "TASK_FAILED");
  expect(message).toBe(
    "Secret 'marathon/secret/shop/password' does not exist in the stores of principal 'other'",
  );
}, 120_000);

test("no value is in the master's files, the debug logs, /state or an export of the log", async () => {
  const texts = [await contentsOf("m1"), await contentsOf("logs")];
  const headers = { Authorization: formatAuthorization({ kind: "basic", ...credentialsOf("root") }) };
  texts.push(await (await fetch(`http://${cluster.apis[0]}/state`, { headers })).text());
  const dataDirectory = join(cluster.dataDirectory, "m1");
  expect(await tepui(["log", "export", dataDirectory, join(directory, "export")])).toMatchObject({ code: 0 });
  texts.push(await readFile(join(directory, "export"), "latin1"));
  texts.push((await tepui(["log", "cat", "--json", dataDirectory])).stdout);
  const all = texts.join("\n");
  expect(all).toContain("printf %s");
  const forms = [BY_REFERENCE, BY_VALUE].flatMap((value) => [value, Buffer.from(value).toString("base64")]);
  expect(forms.filter((form) => all.includes(form))).toEqual([]);
}, 60_000);

test("sets a secret from stdin and removes it", async () => {
  const [program = "", ...before] = TEPUI_COMMAND;
  const flags = ["--services", cluster.services?.api ?? "", "--master", cluster.apis.join()];
  const setting = promisify(execFile)(program, [...before, "secret", "set", "shop/piped", ...flags]);
  setting.child.stdin?.end("piped\n");
  await setting;
  const store = new Store({ masters: cluster.apis, name: "marathon" });
  expect(await store.get("secret/shop/piped")).toMatchObject({ value: "piped", secret: true });
  expect(await as("kim", "secret", "rm", "shop/piped")).toMatchObject({ code: 0 });
  expect(await store.get("secret/shop/piped")).toBeUndefined();
  const { stdout } = await tepui(["log", "cat", join(cluster.dataDirectory, "m1")]);
  expect(stdout).toContain("kim removed secret /shop/piped");
  expect(stdout).toContain("kim set secret /shop/");
}, 60_000);

test("a job gets its secret by reference", async () => {
  const seen = join(directory, "seen-by-job");
  const run = {
    cpus: 0.1,
    mem: 32,
    disk: 0,
    cmd: `printf %s "$PASSWORD" > ${seen}`,
    secrets: { password: { source: "/shop/password" } },
    env: { PASSWORD: { secret: "password" } },
  };
  const definition = await file("job.json", JSON.stringify({ id: "report", run }));
  expect(await as("root", "job", "apply", definition)).toMatchObject({ code: 0 });
  expect(await as("root", "job", "run", "--name", "report")).toMatchObject({ code: 0 });
  expect(await readFile(seen, "utf8")).toBe(BY_REFERENCE);
  const { stdout } = await tepui(["log", "cat", "--json", join(cluster.dataDirectory, "m1")]);
  expect(stdout.split("\n").find((line) => line.includes("TEPUI_JOB"))).toContain(
    "marathon/secret-version/shop/password@",
  );
}, 60_000);

test("the agent's work directory keeps the secrets of running tasks only", async () => {
  await eventually(
    "the finished task's secret to be deleted",
    async () => !(await contentsOf("a1")).includes(BY_VALUE),
  );
  expect(await contentsOf("a1")).toContain(BY_REFERENCE);
}, 60_000);
