// Which processes count as a task's. The signals are recorded, and not sent.

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { SETTLE_ROUNDS } from "../../../../../src/agents/runtimes/limits.ts";
import { readStat } from "../../../../../src/agents/runtimes/proc.ts";
import { killTask, terminateTask } from "../../../../../src/agents/runtimes/process/signal-processes.ts";

/** Above the kernel's highest PID. */
const [FIRST, SECOND, IN_SESSION, EXITED] = [5_000_001, 5_000_002, 5_000_003, 5_000_004];
const OWN = process.pid;

async function setUp(command: object, more = {}) {
  const root = mkdtempSync(join(tmpdir(), "cgroups-"));
  const kill = vi.spyOn(process, "kill").mockReturnValue(true);
  onTestFinished(() => {
    kill.mockRestore();
    rmSync(root, { recursive: true });
  });
  const cgroups = [FIRST, SECOND].map((pid) => {
    mkdirSync(join(root, `${pid}`));
    writeFileSync(join(root, `${pid}/cgroup.procs`), `${pid}\n`);
    return join(root, `${pid}`);
  });
  const table = { sessionMembers: async () => [{ pid: IN_SESSION }] };
  return {
    kill,
    task: { command: { ...(await readStat(OWN)), ...command }, cgroups, table, ...more } as never,
  };
}

test.each([
  ["is in its cgroup", { pid: FIRST }, {}, [FIRST]],
  ["has left its cgroup", {}, {}, [FIRST, SECOND, OWN, IN_SESSION]],
  ["has exited", { pid: EXITED }, {}, [FIRST, SECOND, IN_SESSION]],
  ["has lost its PID to another process", { startTicks: "0" }, {}, [FIRST, SECOND]],
  ["has no session to search", {}, { table: null }, [FIRST, SECOND, OWN]],
])("SIGTERM for a task whose command %s", async (_, command, more, pids) => {
  const { kill, task } = await setUp(command, more);
  await terminateTask(task);
  expect(kill.mock.calls).toEqual(pids.map((pid) => [pid, "SIGTERM"]));
});

test("SIGKILL is repeated a bounded number of times, and a survivor is reported", async () => {
  const { kill, task } = await setUp({ pid: EXITED }, { cgroups: [] });
  const after = vi.fn((_: number, action: () => void) => {
    const immediate = setImmediate(action);
    return { cancel: () => clearImmediate(immediate) };
  });
  expect(await killTask(task, { after } as never)).toBe(false);
  expect(kill.mock.calls).toEqual(Array(SETTLE_ROUNDS).fill([IN_SESSION, "SIGKILL"]));
  expect(after).toHaveBeenCalledTimes(SETTLE_ROUNDS);
});
