// Terminating a task signals all its processes, and never a process that has reused one of their PIDs.
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { type ProcessStat, ProcessTable, readStat } from "../../../../../src/agents/runtimes/proc.ts";
import { killTask, terminateTask } from "../../../../../src/agents/runtimes/process/signal-processes.ts";
import { nodeClock } from "../../../../../src/host/node/clock.ts";
import { assertDefined } from "../../../../../src/kernel/assert.ts";

let cgroup: string;
let child: ChildProcess;
let command: ProcessStat;
let exited: Promise<unknown[]>;

beforeEach(async () => {
  cgroup = await mkdtemp(join(tmpdir(), "cgroup-"));
  child = spawn("sleep", ["600"], { detached: true, stdio: "ignore" });
  exited = once(child, "exit");
  command = assertDefined(await readStat(child.pid ?? 0), "the child process must be running");
});
afterEach(async () => {
  child.kill("SIGKILL");
  await rm(cgroup, { recursive: true });
});

test("does not signal PIDs that are reused during the /proc scan", async () => {
  await writeFile(join(cgroup, "cgroup.procs"), `${command.pid}\n`);
  const [own, reusedStartTicks] = [{ ...command }, `${Number(command.startTicks) + 1}`];
  class Slow extends ProcessTable {
    override async sessionMembers(): Promise<readonly ProcessStat[]> {
      own.startTicks = reusedStartTicks;
      await writeFile(join(cgroup, "cgroup.procs"), "");
      return [];
    }
  }
  expect(await killTask({ command: own, cgroups: [cgroup], table: new Slow() }, nodeClock)).toBe(true);
  child.kill("SIGTERM");
  expect(await exited, "the first signal received").toEqual([null, "SIGTERM"]);
});

test("sends SIGTERM to a command that has moved to another cgroup", async () => {
  await writeFile(join(cgroup, "cgroup.procs"), "");
  await terminateTask({ command, cgroups: [cgroup], table: new ProcessTable() });
  child.kill("SIGKILL");
  expect(await exited, "the first signal received").toEqual([null, "SIGTERM"]);
});
