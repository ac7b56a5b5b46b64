// A script stands in for id(1) and getent(1) on a machine with a directory service.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { LaunchQueue } from "../../../../src/agents/launch-queue.ts";
import { LAUNCHES_IN_FLIGHT_MAX } from "../../../../src/agents/limits.ts";
import { queryDirectory } from "../../../../src/agents/runtimes/directory-service.ts";
import { findHostUser } from "../../../../src/agents/runtimes/host-users.ts";
import { HostShares } from "../../../../src/agents/shares/host-shares.ts";

const SERVICE = `#!/bin/sh
while [ -e "$PATH/outage" ]; do /bin/sleep 0.02; done
case "$*" in
  "passwd k.park") echo k.park:*:70001:500:Kim:/home/k.park:/bin/bash;;
  "-G k.park") echo 500 20;;
  "-G daemon") echo 1 70500;;
  "passwd slow") echo slow:*:70002:500::/home/slow:/bin/sh;;
  *) exit 2;;
esac`;

const limits = vi.hoisted(() => ({ responseMs: 0, timeoutMs: 0 }));
vi.mock("../../../../src/agents/runtimes/limits.ts", async (original) => ({
  ...(await original<object>()),
  USER_LOOKUP_AGE_MS_MAX: 0,
  get USER_LOOKUP_RESPONSE_MS() {
    return limits.responseMs;
  },
  get USER_LOOKUP_MS_MAX() {
    return limits.timeoutMs;
  },
}));

const shares = new HostShares();
const POLL = { timeout: 20_000 };
const PATIENT = { responseMs: 60_000, timeoutMs: 60_000 };

/** @returns a function that ends it */
async function startOutage(timeoutMs = PATIENT.timeoutMs) {
  const file = `${process.env.PATH}/outage`;
  await writeFile(file, "");
  Object.assign(limits, { responseMs: 10, timeoutMs });
  return async () => {
    limits.timeoutMs = PATIENT.timeoutMs;
    await rm(file);
    await expect.poll(() => shares.problem(), POLL).toBeUndefined();
  };
}

beforeEach(async () => {
  const directory = await mkdtemp(join(tmpdir(), "tepui-users-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  for (const name of ["id", "getent"]) await writeFile(join(directory, name), SERVICE, { mode: 0o755 });
  Object.assign(limits, PATIENT);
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

test("during an outage, local users and the checks of running tasks still get an account", async () => {
  await findHostUser("k.park");
  const end = await startOutage();
  await expect(findHostUser("new.user")).rejects.toThrow("directory service for users does not respond");
  expect(await findHostUser("bin")).toMatchObject({ login: { name: "bin" } });
  expect(await findHostUser("k.park")).toMatchObject({ uid: 70_001, groups: [20, 500] });
  await end();
});

test("launches outlast the timeouts of an outage, hold no slot, have a reason and can be killed", async () => {
  const results = new Map<string, unknown>();
  const queue = new LaunchQueue({
    shares,
    runtime: { launch: async ({ user }: { user: string }) => ({ pid: (await findHostUser(user))?.uid }) },
    sandboxes: { create: async () => "" },
    isRunning: () => true,
    onInput: ({ id, ...result }: { id: string }) => results.set(id, result),
  } as never);
  const launch = (containerId: string, user: string) => {
    const container = { containerId, ending: null, spec: { argv: [], environment: {}, user } };
    queue.add({ container, user } as never);
    return container;
  };
  const end = await startOutage(20);
  const killed = launch("killed", "slow");
  for (let index = 0; index < LAUNCHES_IN_FLIGHT_MAX; index++) launch(`${index}`, "slow");
  launch("local", "root");
  await expect.poll(() => [...results.keys()], POLL).toEqual(["local"]);
  await expect(queryDirectory(["getent", "passwd", "slow"], "wait")).rejects.toThrow("does not respond");
  await expect.poll(() => shares.problem(), POLL).toBe("the directory service for users does not respond");
  Object.assign(killed, { ending: {} });
  queue.cancelTerminating();
  await expect.poll(() => results.get("killed"), POLL).toEqual({ kind: "launch-cancelled" });
  expect(results.size).toBe(2);
  await end();
  await expect.poll(() => results.size, POLL).toBe(LAUNCHES_IN_FLIGHT_MAX + 2);
  expect(results.get("0")).toEqual({ kind: "started", pid: 70_002 });
});
