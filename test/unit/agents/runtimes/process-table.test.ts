// Session membership lookups with many concurrent callers.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { uptime } from "node:os";
import { expect, onTestFinished, test } from "vitest";
import { ProcessTable, sendSignal } from "../../../../src/agents/runtimes/proc.ts";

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

/** Starts a session whose leader leaves a member in another process group, and exits. */
async function abandonedSession(): Promise<{ session: number; member: number }> {
  const leader = spawn("bash", ["-c", "set -m; sleep 600 >/dev/null & echo $!"], {
    detached: true,
    stdio: ["ignore", "pipe", "ignore"],
  });
  const [[output]] = await Promise.all([once(leader.stdout, "data"), once(leader, "exit")]);
  const member = Number(String(output));
  onTestFinished(() => sendSignal([member], "SIGKILL"));
  return { session: leader.pid ?? 0, member };
}

async function lookUp(session: number, ageSeconds: number) {
  const visited: number[] = [];
  const table = new ProcessTable((pid) => visited.push(pid) < 0);
  const members = await table.sessionMembers(session, ((uptime() - ageSeconds) * 100).toFixed());
  return { members: members.map(({ pid }) => pid), hasScanned: visited.includes(process.pid) };
}

test.runIf(existsSync("/proc/sys/kernel/ns_last_pid"))(
  "the members of a new session are found without a scan",
  // The PID counter wraps around now and then, and other processes can advance it too far.
  async () => {
    const scans: boolean[] = [];
    for (let round = 0; round < 3; round++) {
      const { session, member } = await abandonedSession();
      const { members, hasScanned } = await lookUp(session, 0);
      expect(members).toEqual([member]);
      scans.push(hasScanned);
    }
    expect(scans).toContain(false);
  },
);

test("an old session needs a scan, because its members can have any PID", async () => {
  const { session, member } = await abandonedSession();
  expect(await lookUp(session, 60)).toEqual({ members: [member], hasScanned: true });
});
