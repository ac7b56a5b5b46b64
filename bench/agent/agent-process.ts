// Measures an idle agent's resource usage and the time that a restarted agent needs to recover its containers.
import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import { promisify } from "node:util";
import type { Fixture } from "./fixture.ts";

const run = promisify(execFile);
const POLL_MS = 10;

export interface Idle {
  /** Percent of one core. */
  readonly percent: number;
  readonly megabytes: number;
}

export async function measureIdle({ agent }: Fixture, seconds: number): Promise<Idle> {
  const pid = agent.pid() ?? 0;
  const before = await ticksOf(pid);
  await new Promise((resolve) => setTimeout(resolve, seconds * 1_000));
  const ticks = (await ticksOf(pid)) - before;
  const memory = /^VmRSS:\s+(\d+) kB$/m.exec(await readFile(`/proc/${pid}/status`, "utf8"));
  return {
    percent: (100 * ticks) / (await ticksPerSecond()) / seconds,
    megabytes: Number(memory?.[1]) / 1024,
  };
}

export async function ticksPerSecond(): Promise<number> {
  return Number((await run("getconf", ["CLK_TCK"])).stdout);
}

/** User and system time. */
export async function ticksOf(pid: number): Promise<number> {
  const stat = await readFile(`/proc/${pid}/stat`, "utf8");
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return Number(fields[11]) + Number(fields[12]);
}

/** Returns the milliseconds from process start until the agent has reregistered. */
export async function measureRecovery({ agent, cluster }: Fixture): Promise<number> {
  await agent.stop("SIGKILL");
  while (await isConnected(cluster.apis[0] ?? "")) await pause();
  const startedAt = performance.now();
  agent.start();
  while (!(await isConnected(cluster.apis[0] ?? ""))) await pause();
  return performance.now() - startedAt;
}

/** Polled frequently, so it uses the call with the smallest response. */
async function isConnected(api: string): Promise<boolean> {
  const response = await fetch(`http://${api}/api/v1`, {
    method: "POST",
    headers: { "content-type": "application/json", accept: "application/json" },
    body: JSON.stringify({ type: "GET_AGENTS" }),
  });
  const { get_agents } = (await response.json()) as { get_agents: { agents?: { active: boolean }[] } };
  return get_agents.agents?.some(({ active }) => active) ?? false;
}

function pause(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, POLL_MS));
}
