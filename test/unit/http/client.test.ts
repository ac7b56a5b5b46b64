// A long-running client follows the files in TEPUI_CA, TEPUI_CERT and TEPUI_KEY.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { createCa } from "../../../src/http/ca.ts";
import { trustFromEnvironment, withoutCertificate } from "../../../src/http/client.ts";

test("replaced files take effect once the key matches the certificate", async () => {
  const dir = await mkdtemp(join(tmpdir(), "tepui-trust-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  const [old, next] = [await createCa("old", Date.now()), await createCa("next", Date.now())];
  const env = { TEPUI_CA: join(dir, "cert"), TEPUI_CERT: join(dir, "cert"), TEPUI_KEY: join(dir, "key") };
  await Promise.all([writeFile(env.TEPUI_CERT, old.cert), writeFile(env.TEPUI_KEY, old.key)]);
  vi.useFakeTimers({ toFake: ["performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const trust = trustFromEnvironment(env);
  const anonymous = withoutCertificate(trust);
  await writeFile(env.TEPUI_CERT, next.cert);
  vi.advanceTimersByTime(1_000);
  expect({ ...trust }).toEqual({ ca: old.cert, ...old });
  await writeFile(env.TEPUI_KEY, next.key);
  vi.advanceTimersByTime(1_000);
  expect([{ ...anonymous }, { ...trust }]).toEqual([{ ca: next.cert }, { ca: next.cert, ...next }]);
});
