// Starts a secured cluster of three masters and an agent from the output of `tepui setup`.
// Guards: access.
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Store } from "../../../src/frameworks/sdk/index.ts";
import { trustFromEnvironment } from "../../../src/http/client.ts";
import { eventually, freePorts } from "../../support/cluster.ts";
import { type CommandResult, type RunningCommand, startTepui, tepui } from "../../support/tepui.ts";

let dir: string;
let admin: Readonly<Record<string, string>>;
const running: RunningCommand[] = [];

beforeAll(async () => {
  dir = await mkdtemp(join(tmpdir(), "tepui-setup-"));
  const port = await freePorts();
  const masters = [0, 10, 20].map((step) => `127.0.0.1:${port + step}`).join(",");
  const made = await setup("--masters", masters, "--agents", `127.0.0.1:${port + 1}`);
  expect(made).toMatchObject({ code: 0, stdout: expect.stringContaining("tepui master --config") });
  expect(made.stdout).toContain("TEPUI_KEY=services.key tepui services --config services.json");
  for (const id of ["m1", "m2", "m3"]) start("master", id, "--data-dir");
  start("agent", "a1", "--work-dir");
  startServices(port + 9);
  admin = await variablesIn(join(dir, "trial", "admin", "env"));
});

afterAll(async () => {
  for (const { child } of running) child.kill("SIGTERM");
  await Promise.all(running.map(({ ended }) => ended));
  await rm(dir, { recursive: true, force: true });
});

function setup(...args: string[]): Promise<CommandResult> {
  return tepui(["setup", "trial", ...args], { cwd: dir });
}

function start(command: string, name: string, dataFlag: string): void {
  const args = [
    command,
    "--config",
    `${command}.json`,
    "--listen",
    "127.0.0.1",
    dataFlag,
    join(dir, `${name}-data`),
  ];
  running.push(startTepui(args, { cwd: join(dir, "trial", name) }));
}

/** Starts the services as in their unit file, but with a local address and port. */
function startServices(port: number): void {
  const own = { TEPUI_CA: "ca.pem", TEPUI_CERT: "services.pem", TEPUI_KEY: "services.key" };
  const args = ["services", "--config", "services.json", "--listen", "127.0.0.1", "--port", String(port)];
  running.push(startTepui(args, { cwd: join(dir, "trial", "m1"), env: own }));
}

/** Parses the `export` lines of a shell file. */
async function variablesIn(file: string): Promise<Readonly<Record<string, string>>> {
  const lines = (await readFile(file, "utf8")).matchAll(/^export (\w+)='(.*)'$/gm);
  return Object.fromEntries([...lines].map(([, name, value]) => [name, value]));
}

test("the cluster serves its admin and rejects unauthenticated clients", async () => {
  await eventually("the agent", async () => {
    const { code, stdout } = await tepui(["agents", "list", "--json"], { env: admin });
    return code === 0 && JSON.parse(stdout).length === 1;
  });
  expect(await tepui(["run", "echo closed"], { env: admin })).toMatchObject({ code: 0, stdout: "closed\n" });
  const tls = trustFromEnvironment(admin) ?? {};
  const store = new Store({ masters: admin.TEPUI_MASTER ?? "", name: "trial", tls });
  const stored = await store.change({ put: { password: { value: "sesame", secret: true } } });
  expect(stored).toMatchObject({ ok: true });
  const fetched = await tepui(["store", "get", "trial", "password"], { env: admin });
  expect(fetched).toMatchObject({ code: 0, stdout: "sesame\n" });
  const { TEPUI_CERT: _cert, TEPUI_KEY: _key, ...anonymous } = admin;
  expect(await tepui(["state"], { env: anonymous })).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("requires authentication"),
  });
});

test("the services serve the admin and reject unauthenticated clients", async () => {
  const args = ["service", "run", "--name", "web", "--cpus", "0.1", "exec sleep 600"];
  expect(await tepui(args, { env: admin })).toMatchObject({ code: 0 });
  const { TEPUI_CERT: _cert, TEPUI_KEY: _key, ...anonymous } = admin;
  const port = /https:\S+/
    .exec(running.at(-1)?.stdout() ?? "")?.[0]
    .split(":")
    .at(-1);
  expect(await tepui(["service", "ls", "--services", `127.0.0.1:${port}`], { env: anonymous })).toMatchObject(
    {
      code: 1,
      stderr: expect.stringContaining("requires authentication"),
    },
  );
});

test("a machine with a master and an agent gets a directory for each", async () => {
  const unit = await readFile(join(dir, "trial", "a1", "tepui-agent.service"), "utf8");
  expect(unit).toContain("WorkingDirectory=/etc/tepui-agent\n");
  const alone = await setup("--agents", "10.0.0.9");
  expect(alone.stdout).toContain("ssh 10.0.0.9 'sudo mkdir -p /etc/tepui && ");
  const both = await setup("--masters", "m9=10.0.0.9");
  expect(both.stdout).toContain("ssh 10.0.0.9 'sudo mkdir -p /etc/tepui-master && ");
  expect(both.stdout).toContain("systemctl enable --now /etc/tepui-master/tepui-master.service");
});

test("added machines get certificates from the same CAs, and existing files are unchanged", async () => {
  const before = await readFile(join(dir, "trial", "m1", "tls.pem"), "utf8");
  const more = await setup("--masters", "m4=10.0.0.4", "--agents", "[fd00::5]");
  expect(more).toMatchObject({
    code: 0,
    stdout: expect.stringContaining("tepui members add m4 10.0.0.4:5052 10.0.0.4:5050 --promote"),
  });
  expect(JSON.parse(await readFile(join(dir, "trial", "m4", "master.json"), "utf8"))).toMatchObject({
    join: true,
  });
  expect(await readFile(join(dir, "trial", "m1", "tls.pem"), "utf8")).toBe(before);
  const twice = await setup("--agents", "10.0.0.4:5050");
  expect(twice).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("two machines have the address 10.0.0.4:5050"),
  });
});
