// A script stands in for id(1) and getent(1) on a machine with a directory service.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { findHostUser } from "../../../../src/agents/runtimes/host-users.ts";

const SERVICE = `#!/bin/sh
case "$*" in
  "passwd k.park") echo k.park:*:70001:500:Kim:/home/k.park:/bin/bash;;
  "-G k.park") echo 500 20;;
  "-G daemon") echo 1 70500;;
  "passwd slow" | "-G bin") exec /bin/sleep 60;;
  *) exit 2;;
esac`;

beforeEach(async () => {
  const directory = await mkdtemp(join(tmpdir(), "tepui-users-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  for (const name of ["id", "getent"]) await writeFile(join(directory, name), SERVICE, { mode: 0o755 });
  vi.stubEnv("PATH", directory);
  onTestFinished(() => void vi.unstubAllEnvs());
});

test("a user that is not in /etc/passwd gets its ids and groups from the directory service", async () => {
  const login = { name: "k.park", home: "/home/k.park" };
  expect(await findHostUser("k.park")).toEqual({ uid: 70_001, gid: 500, groups: [20, 500], login });
  expect(await findHostUser("no.such.user")).toBeUndefined();
});

test("a local user also gets its groups of the directory service, unless the task names a group", async () => {
  expect((await findHostUser("daemon"))?.groups).toContain(70_500);
  expect((await findHostUser("daemon:7"))?.groups).toEqual([7]);
});

test("a timeout of the directory service is reported as such, and local users still work", async () => {
  const timeout = AbortSignal.timeout.bind(AbortSignal);
  const spy = vi.spyOn(AbortSignal, "timeout").mockImplementation(() => timeout(1));
  onTestFinished(() => spy.mockRestore());
  await expect(findHostUser("slow")).rejects.toThrow("directory service does not respond");
  expect(await findHostUser("bin")).toMatchObject({ login: { name: "bin" } });
});
