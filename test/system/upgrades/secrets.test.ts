// New services on a cluster of the release before secret references: tasks get their secrets before and after the master's upgrade.
// Guards: access.
import { mkdtemp, readFile, rename, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { eventually, startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { CURRENT_INSTALLATION, installationOf, installedCommand } from "../../support/old-version.ts";
import { type RunningCommand, startTepui, tepui } from "../../support/tepui.ts";

const OLD_VERSION = "dc2333f2";
const SERVICES_PORT_OFFSET = 98;

let directory: string;
let cluster: TestCluster;
let services: RunningCommand;

async function install(version: string): Promise<void> {
  await symlink(version, join(directory, "next"));
  await rename(join(directory, "next"), join(directory, "installed"));
}

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "tepui-secrets-upgrade-"));
  await install(await installationOf(OLD_VERSION));
  await writeFile(join(directory, "store.key"), "a key that only this test knows, of 50 characters..");
  const masterFlags = ["--store-key", join(directory, "store.key")];
  cluster = await startTestCluster({
    masters: 1,
    masterFlags,
    command: installedCommand(join(directory, "installed")),
  });
  await cluster.ready();
  services = startTepui([
    "services",
    "--master",
    cluster.apis.join(),
    "--port",
    `${cluster.port + SERVICES_PORT_OFFSET}`,
  ]);
});

afterAll(async () => {
  services?.child.kill("SIGTERM");
  await services?.ended;
  await cluster?.destroy();
  await rm(directory, { recursive: true, force: true });
}, 60_000);

/**
 * Runs a service with a new secret.
 * @returns the master's log as JSON
 */
async function runWithSecret(name: string): Promise<string> {
  const env = {
    TEPUI_MASTER: cluster.apis.join(),
    TEPUI_SERVICES: `127.0.0.1:${cluster.port + SERVICES_PORT_OFFSET}`,
  };
  const [value, seen, definition] = ["value", "seen", "json"].map((ending) =>
    join(directory, `${name}.${ending}`),
  ) as [string, string, string];
  await writeFile(value, `sesame-${name}`);
  await eventually("the secret to be set", async () => {
    const { code, stderr } = await tepui(["secret", "set", name, "--from-file", value], { env });
    if (code !== 0) throw new Error(stderr);
    return true;
  });
  const app = {
    id: name,
    cpus: 0.1,
    mem: 32,
    cmd: `printf %s "$PASSWORD" > ${seen}; sleep 600`,
    secrets: { password: { source: name } },
    env: { PASSWORD: { secret: "password" } },
  };
  await writeFile(definition, JSON.stringify(app));
  expect(await tepui(["service", "apply", definition], { env })).toMatchObject({ code: 0 });
  await eventually("the secret in the task", async () => (await readFile(seen, "utf8")) === `sesame-${name}`);
  return (await tepui(["log", "cat", "--json", join(cluster.dataDirectory, "m1")])).stdout;
}

test("values go to an old master, references to a new one, and the old agent runs both", async () => {
  expect(await runWithSecret("before")).toContain('"type":"VALUE"');
  await install(CURRENT_INSTALLATION);
  for (const master of cluster.masters) {
    await master.stop("SIGTERM");
    master.start();
  }
  await cluster.ready();
  // The services notice the upgrade by polling.
  let attempt = 0;
  await eventually(
    "a launch by reference",
    async () => (await runWithSecret(`after${attempt++}`)).includes("marathon/secret/after"),
    90_000,
  );
}, 180_000);
