// Runs docs/guides/post-mortem.md on a secured cluster. A namespace's developer causes the outage, an operator exports the
// bundle, and the analysis has only that file.
// Guards: nothing beyond test/unit/host/bundle/write-bundle.test.ts.
import { copyFile, readdir, readFile, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { withLogSource } from "../../../src/host/log-source/open.ts";
import { assertDefined } from "../../../src/kernel/assert.ts";
import type { Environment, Machine } from "../../machines/machine.ts";
import { type SetupCluster, startSetupCluster } from "../../machines/setup-cluster.ts";
import { eventually } from "../../support/cluster.ts";
import { hasMarker, MARKER } from "../../support/markers.ts";
import { examplesIn, linkBuiltPackage, ROOT } from "./examples.ts";

const GUIDE = await readFile(join(ROOT, "docs/guides/post-mortem.md"), "utf8");
const BUNDLE = "incident.tepui";
const TIMEOUT_MS = 300_000;
/** The tests already run as root, and npx would find the same Vitest. */
const PRELUDE = `set -e
sudo() { shift; "$@"; }
npx() { shift; NO_COLOR=1 TMPDIR=$PWD ${process.execPath} node_modules/vitest/vitest.mjs "$@"; }`;

/** A second service, so that the log has a secret, a config file and a label too. */
const OTHER_SERVICE = {
  id: "/shop/cart",
  container: { docker: { image: "busybox:1.38" } },
  networks: [{ name: "cluster" }],
  cpus: 0.1,
  cmd: `exec sleep 86400 # ${MARKER}`,
  env: { PLAIN: MARKER, TOKEN: { secret: "token" } },
  secrets: { token: { source: "shop/token" } },
  labels: { note: MARKER },
  configs: [{ containerPath: "/cart.conf", content: MARKER }],
};

let cluster: SetupCluster;
let laptop: Machine;
let master: Machine;
let kim: Environment;

beforeAll(async () => {
  cluster = await startSetupCluster({ masters: 1, agents: 2 });
  [laptop, master] = [cluster.workstation, assertDefined(cluster.masters[0], "a master")];
  await laptop.run("tepui namespace create shop", { env: cluster.admin });
  kim = await cluster.member("kim", "shop", "developer");
  await linkBuiltPackage(laptop.home);
  await symlink(join(ROOT, "node_modules/vitest"), join(laptop.home, "node_modules/vitest"));
  await save("cart.json", JSON.stringify(OTHER_SERVICE));
  await laptop.run(`printf ${MARKER} | tepui secret set shop/token && tepui service apply cart.json`, {
    env: kim,
  });
});

afterAll(() => cluster?.destroy());

function save(name: string, content: string): Promise<void> {
  return writeFile(join(laptop.home, name), content);
}

function codeOf(language: string): string {
  return assertDefined(GUIDE.split(`\`\`\`${language}\n`)[1]?.split("```")[0], language);
}

/** Runs the commands of a section, and returns their output. */
async function follow(heading: string, { machine = laptop, env = {}, exitCode = 0 } = {}): Promise<string> {
  const section = assertDefined(
    GUIDE.split("\n## ").find((each) => each.startsWith(heading)),
    heading,
  );
  const commands = examplesIn(heading, section).flatMap((example) => example.commands);
  const { code, stdout, stderr } = await machine.shell([PRELUDE, ...commands].join("\n"), { env });
  expect(code, stdout + stderr).toBe(exitCode);
  return stdout + stderr;
}

test("an outage becomes a test that fails, and passes 50 seeds after the fix", {
  timeout: TIMEOUT_MS,
}, async () => {
  await save("shop.yaml", codeOf("yaml"));
  await follow("The outage", { env: kim });
  const hasCrashed = async () =>
    (await laptop.run("tepui events shop/web --problems", { env: kim })).includes("crashed");
  await eventually("the new instances to crash", hasCrashed, 60_000);

  const report = await follow("Export", { machine: master, env: await cluster.user("lee", "operator") });
  expect(report).toMatch(/^master m1: \d.*^agent host-2: \d.*^Host$.*^Cluster$.*^ok +quorum/ms);
  await copyFile(join(master.home, BUNDLE), join(laptop.home, BUNDLE));

  const found = await follow("Find the change");
  const change =
    /^Last change: shop\/web v2 deployed by shop:kim, .*entry (\d+)\)\n +env\.DB: (redacted-\w+) → (?!\2)redacted-/m;
  expect(found).toMatch(change);
  expect(found).toContain("exited with status 1");
  const [, entry = "", placeholder = ""] = change.exec(found) ?? [];
  await save(
    "incident.test.js",
    codeOf("js")
      .replace("409", entry)
      .replace(/redacted-\w+/, placeholder),
  );

  // A failure at the start would mean that the fork has lost the running instances.
  expect(await follow("Reproduce", { exitCode: 1 })).toMatch(
    /cluster\.always\(\) failed after [1-9].*healthy >= 2/,
  );
  expect(await follow("Fix")).toMatch(/Tests +1 passed/);
  await follow("Deploy the fix", { env: kim });
});

test("the bundle verifies, and lacks the values that an export has", async () => {
  await master.run("tepui log export /var/lib/tepui/master plain.tepui");
  await master.run("tepui bundle create from-export.tepui --log plain.tepui --from 30");
  expect(hasMarker(await contentOf("plain.tepui"))).toBe(true);
  for (const file of [BUNDLE, "from-export.tepui"]) {
    await master.run(`tepui log verify ${file}`);
    const content = await contentOf(file);
    expect(hasMarker(content)).toBe(false);
    expect(content.includes("db1.internal")).toBe(false);
  }
});

test("no cluster is restored from the bundle", async () => {
  for (const command of [
    `restore ${BUNDLE} --keep-tokens --data-dir new --member m1=127.0.0.1:5052,127.0.0.1:5050`,
    `log import ${BUNDLE} new`,
  ])
    expect(await laptop.shell(`tepui ${command}`)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining("is a support bundle"),
    });
});

test("no master starts on an unpacked bundle", async () => {
  const { stderr } = await laptop.shell(`unpacked=$(find .cache -name bundle.json | head -1)
    timeout 30 tepui master --id m1 --member m1=127.0.0.1:5052,127.0.0.1:5050 --data-dir "\${unpacked%/log/*}"`);
  expect(stderr).toContain("holds the redacted log of a support bundle");
});

/** All files of the log, decompressed. */
function contentOf(file: string): Promise<Buffer> {
  const read = async ({ dataDirectory }: { readonly dataDirectory: string }) => {
    const files = (await readdir(dataDirectory, { recursive: true, withFileTypes: true })).filter((each) =>
      each.isFile(),
    );
    return Buffer.concat(
      await Promise.all(files.map(({ parentPath, name }) => readFile(join(parentPath, name)))),
    );
  };
  return withLogSource(join(master.home, file), read, { isCached: false });
}
