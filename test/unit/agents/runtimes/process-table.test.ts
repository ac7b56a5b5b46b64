// Session membership lookups with many concurrent callers.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { expect, test } from "vitest";
import { ProcessTable } from "../../../../src/agents/runtimes/proc.ts";

test("each caller sees the processes that existed at the time of its call", async () => {
  const table = new ProcessTable();
  const before = table.sessionMembers(0);
  const children = [1, 2].map(() => spawn("sleep", ["600"], { detached: true, stdio: "ignore" }));
  try {
    const members = await Promise.all(children.map(({ pid = 0 }) => table.sessionMembers(pid)));
    expect(members.map((found) => found.map(({ pid }) => pid))).toEqual(children.map(({ pid }) => [pid]));
    await before;
    const [skipped, other] = children.map(({ pid = 0 }) => pid);
    const skippingTable = new ProcessTable((pid) => pid === skipped);
    const found = await Promise.all([skipped, other].map((pid = 0) => skippingTable.sessionMembers(pid)));
    expect(found.map(({ length }) => length)).toEqual([0, 1]);
  } finally {
    for (const child of children) child.kill("SIGKILL");
  }
  await Promise.all(children.map((child) => child.exitCode ?? child.signalCode ?? once(child, "exit")));
  expect(await table.sessionMembers(children[0]?.pid ?? 0)).toEqual([]);
});
