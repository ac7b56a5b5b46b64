// Selection of the saved login for a cluster.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { findLogin, saveLogin } from "../../../../src/cli/client/saved-logins.ts";

test("uses the newest login if another cluster had the same master addresses", async () => {
  const dir = await mkdtemp(join(tmpdir(), "tepui-logins-"));
  vi.stubEnv("XDG_CONFIG_HOME", dir);
  onTestFinished(async () => {
    vi.unstubAllEnvs();
    await rm(dir, { recursive: true });
  });
  const login = { masters: ["10.0.0.1:5050", "10.0.0.2:5050"], principal: "kim", token: "old" };
  await saveLogin("before", login);
  await saveLogin("elsewhere", { ...login, masters: ["10.0.9.9:5050"], token: "other" });
  await saveLogin("now", { ...login, masters: ["10.0.0.1:5050"], token: "new" });
  expect((await findLogin(["10.0.0.1:5050"]))?.login.token).toBe("new");
  expect((await findLogin(["10.0.9.9:5050"]))?.login.token).toBe("other");
  await saveLogin("now", null);
  expect(await findLogin(["10.0.0.1:5050"])).toBeUndefined();
});
