// Choosing the base of an agent's cgroups. The system tests and the VM test cover the effects on a kernel.
import { expect, test } from "vitest";
import {
  type CgroupHost,
  findPlacement,
  limitSupportOf,
} from "../../../../src/agents/runtimes/cgroups/placement.ts";

const V2 = { version: 2, mount: "/cg", controllers: ["cpu", "memory", "pids"] } as const;
const UNIT = "/cg/system.slice/a.service";
const SESSION = "/cg/user.slice/user-7.slice/session-1.scope";
const USER_MANAGER = "/cg/user.slice/user-7.slice/user@7.service";
const SCOPE = { kind: "scope", base: "/cg/system.slice/t.scope", manager: "system" };

function place(own: string, changes: Partial<CgroupHost> = {}, version: 1 | 2 = 2) {
  return findPlacement({ ...V2, version }, "t.scope", {
    uid: 0,
    hasSystemd: true,
    ownCgroup: () => own,
    exists: () => false,
    canWrite: () => true,
    keepsProcesses: async () => true,
    ...changes,
  });
}

const userOwning = (delegated: string) => ({ uid: 7, canWrite: (dir: string) => dir.startsWith(delegated) });

test("uses the agent's unit only if systemd starts the agent in a subgroup", async () => {
  expect(await place(`${UNIT}/agent`)).toEqual({ kind: "direct", base: UNIT });
  expect(await place(`${UNIT}/agent`, userOwning(UNIT))).toEqual({ kind: "direct", base: UNIT });
  expect(await place(UNIT)).toEqual(SCOPE);
});

test("keeps using a scope that exists", async () => {
  expect(await place(`${UNIT}/agent`, { exists: (dir) => dir === SCOPE.base })).toEqual(SCOPE);
});

test("leaves the cgroup of a login session, a terminal or another agent's task alone", async () => {
  expect(await place(SESSION)).toEqual(SCOPE);
  expect(await place(`${UNIT}/tepui/key/task`)).toEqual(SCOPE);
  expect(await place(`${USER_MANAGER}/app.slice/terminal.scope`, userOwning(USER_MANAGER))).toEqual({
    kind: "scope",
    base: `${USER_MANAGER}/app.slice/t.scope`,
    manager: "user",
  });
});

test("does not enable controllers in a cgroup in which systemd must restart the agent", async () => {
  expect(await place(UNIT, userOwning(UNIT))).toMatchObject({
    reason: expect.stringContaining("DelegateSubgroup=agent"),
  });
  const killsTasks = { ...userOwning(UNIT), keepsProcesses: async () => false };
  expect(await place(UNIT, killsTasks)).toEqual({ kind: "direct", base: UNIT });
});

test("uses the top of the hierarchy in a container and on cgroup v1", async () => {
  const top = { kind: "direct", base: "/cg" };
  expect(await place("/cg", { hasSystemd: false })).toEqual(top);
  expect(await place("/cg/agent", { hasSystemd: false })).toEqual(top);
  expect(await place(UNIT, {}, 1)).toEqual(top);
});

test("names the cause and the fix if the agent cannot write to its cgroup", async () => {
  expect(await place(SESSION, userOwning(USER_MANAGER))).toMatchObject({
    reason: expect.stringMatching(/cannot write to the cgroup .*session-1.scope: run the agent as root/),
  });
  expect(await place("/cg", { hasSystemd: false, canWrite: () => false })).toMatchObject({
    reason: expect.stringContaining("read-write"),
  });
});

test("reports controllers that are not delegated", () => {
  expect(limitSupportOf([{ ...V2, reason: null }])).toEqual({ version: 2, missing: [], reason: null });
  expect(limitSupportOf([{ ...V2, controllers: ["memory", "pids"], reason: null }])).toMatchObject({
    missing: ["cpu"],
    reason: expect.stringContaining("lacks these controllers: cpu"),
  });
});
