// The health check of the ingress, in a real shell whose `sleep` returns at once.
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { INGRESS_HEALTH_CHECK, READY_FILE, VERSION_FILE } from "../../../../src/cli/client/ingress.ts";

test.each([
  ["has its routes", { [VERSION_FILE]: "", [READY_FILE]: "" }, [true, true, true]],
  ["has written nothing yet", {}, [false, false, false]],
  ["is not ready", { [VERSION_FILE]: "" }, [false, false, false]],
])("the first checks of an ingress that %s", (_, files, results) => {
  const sandbox = mkdtempSync(join(tmpdir(), "tepui-ingress-"));
  onTestFinished(() => rmSync(sandbox, { recursive: true }));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(sandbox, name), text);
  const script = `sleep() { :; }; ${INGRESS_HEALTH_CHECK.command.value}`;
  const env = { ...process.env, MESOS_SANDBOX: sandbox };
  expect(results.map(() => spawnSync("sh", ["-c", script], { env }).status === 0)).toEqual(results);
});
