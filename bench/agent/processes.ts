// Starts and then kills many sleeping processes, both as tasks of an agent and from a plain shell.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { assertDefined } from "../../src/kernel/assert.ts";
import { startTestCluster } from "../../test/support/cluster.ts";
import { benchCommand } from "../pipeline/cluster.ts";
import { ticksOf, ticksPerSecond } from "./agent-process.ts";
import { Tasks } from "./tasks.ts";

/** In seconds. */
export interface Phase {
  readonly elapsed: number;
  /** The agent's CPU time. Undefined for the shell. */
  readonly agent?: number;
}

export interface ProcessTimes {
  readonly started: Phase;
  readonly ended: Phase;
}

const COMMAND = "exec sleep 1000";
/** Prints a line when all processes have started. On input, it kills them and waits for them. */
const SHELL = `
i=0; while [ $i -lt "$1" ]; do sh -c '${COMMAND}' & pids="$pids $!"; i=$((i+1)); done
echo started; read -r _; kill $pids; wait`;

export async function measureAsTasks(count: number): Promise<ProcessTimes> {
  const quiet = ["--log-level", "warn"];
  const cluster = await startTestCluster({
    command: benchCommand([]),
    masters: 1,
    cpus: count,
    mem: 64 * count,
    masterFlags: quiet,
    agentFlags: quiet,
  });
  try {
    await cluster.ready();
    const pid = assertDefined(cluster.agents[0]?.pid(), "the agent is running");
    const tasks = new Tasks(cluster.apis);
    await tasks.start();
    const started = await phaseOf(pid, () =>
      Promise.all(Array.from({ length: count }, () => tasks.run(COMMAND, "TASK_RUNNING"))),
    );
    const ended = await phaseOf(pid, () => tasks.killAll());
    await tasks.stop();
    return { started, ended };
  } finally {
    await cluster.destroy();
  }
}

async function phaseOf(pid: number, work: () => Promise<unknown>): Promise<Phase> {
  const ticks = await ticksOf(pid);
  const { elapsed } = await timeOf(work);
  return { elapsed, agent: ((await ticksOf(pid)) - ticks) / (await ticksPerSecond()) };
}

export async function measureFromShell(count: number): Promise<ProcessTimes> {
  const shell = spawn("/bin/sh", ["-c", SHELL, "sh", String(count)], { stdio: ["pipe", "pipe", "ignore"] });
  const started = await timeOf(() => once(createInterface({ input: shell.stdout }), "line"));
  const ended = await timeOf(() => {
    shell.stdin.end("\n");
    return once(shell, "exit");
  });
  return { started, ended };
}

async function timeOf(work: () => Promise<unknown>): Promise<Phase> {
  const startedAt = performance.now();
  await work();
  return { elapsed: (performance.now() - startedAt) / 1_000 };
}
