// What the benchmark needs of each of the two Kubernetes clusters that it compares.
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import type { ClientCredentials } from "../../src/frameworks/kubernetes/client/client.ts";
import type { Machine } from "../../test/machines/machine.ts";
import type { Site } from "../../test/machines/site.ts";
import type { Workload } from "./client/workloads.ts";

export const NODES = 2;
export const PAUSE_IMAGE = "docker.io/library/pause";
/** The unit of CPU times in /proc. */
const TICK_MS = 10;
const TEPUI_PROCESS = /\0(master|services|agent|kubernetes-executor\0[a-z-]+)(\0|$)/;

export interface Endpoint {
  /** `host:port`. */
  readonly server: string;
  readonly credentials: ClientCredentials;
}

export interface Side {
  readonly name: string;
  readonly site: Site;
  /** The address in a user's kubeconfig. */
  readonly endpoint: Endpoint;
  /** The API server's own address. */
  readonly direct: Endpoint;
  /** From the start of the cluster's creation until its first pod runs. */
  readonly firstPodSeconds: number;
  /** The bytes that one member of the store has written to its log. */
  logBytes(): Promise<number>;
}

/** Runs the workload in a process on the workstation. */
export async function runClient<Result>(
  { workstation }: Site,
  endpoint: Endpoint,
  workload: Workload,
): Promise<Result> {
  const env = { REQUEST: JSON.stringify({ endpoint, workload }) };
  const script = join(import.meta.dirname, "client", "main.ts");
  return JSON.parse(await workstation.run(`'${process.execPath}' '${script}'`, { env }));
}

/** Reads a sample without labels from Prometheus' text format. */
export function metricOf(text: string, name: string): number {
  const value = new RegExp(`^${name} (\\S+)$`, "m").exec(text)?.[1];
  if (value === undefined) throw new Error(`the metric ${name} is missing`);
  return Number(value);
}

/** The CPU time of the servers' running processes so far, in milliseconds, by program. */
export async function cpuByProgram({ servers }: Site): Promise<ReadonlyMap<string, number>> {
  const totals = new Map<string, number>();
  for (const { program, ms } of (await Promise.all(servers.map(processesOf))).flat())
    totals.set(program, (totals.get(program) ?? 0) + ms);
  return totals;
}

async function processesOf(machine: Machine) {
  const read = (pid: string, file: string) => readFile(machine.path(`/proc/${pid}/${file}`), "utf8");
  const pids = (await readdir(machine.path("/proc"))).filter((name) => /^\d+$/.test(name));
  const results = await Promise.allSettled(
    pids.map(async (pid) => {
      const [, name = "", rest = ""] = /\((.*)\) (.*)/.exec(await read(pid, "stat")) ?? [];
      const [user, system] = rest.split(" ").slice(11, 13);
      const command = TEPUI_PROCESS.exec(await read(pid, "cmdline"))?.[1]?.replace("\0", " ");
      return { program: command ?? name, ms: (Number(user) + Number(system)) * TICK_MS };
    }),
  );
  // A process may exit meanwhile.
  return results.flatMap((result) => (result.status === "fulfilled" ? result.value : []));
}
