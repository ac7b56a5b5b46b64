// Runs the agents' policy on hosts that the VMs of a trace have reserved, beside an endless queue of revocable tasks.
import { assessLoad, type GateState, withheldMbOf } from "../../src/agents/oversubscription/policy.ts";
import { SAMPLE_MS, type Vm } from "./bitbrains.ts";

const HOST_CPUS = 32;
const STEP_MS = 60_000;
const DAY_MS = 86_400_000;
/** With one CPU. */
const TASK = { memoryMb: 2_048, requestedMb: 2_048, workMs: 3_600_000 };

export interface Setting {
  readonly hostMb: number;
  /** As in `--oversubscription`. */
  readonly percent: number;
}

/** Packs first-fit by cores, and returns the sum of each host's VMs. */
export function packHosts(vms: readonly Vm[]): readonly Vm[] {
  const hosts: Vm[] = [];
  const plus = (a: Float32Array, b: Float32Array) => a.map((value, i) => value + (b[i] ?? 0));
  for (const vm of vms) {
    const index = hosts.findIndex(({ cores }) => cores + vm.cores <= HOST_CPUS);
    const [host, memoryMb] = [hosts[index], dailyPeaks(vm.memoryMb)];
    if (host === undefined) hosts.push({ ...vm, memoryMb });
    else
      hosts[index] = {
        cores: host.cores + vm.cores,
        cpus: plus(host.cpus, vm.cpus),
        memoryMb: plus(host.memoryMb, memoryMb),
      };
  }
  return hosts;
}

/** The trace has only the actively used memory. A process holds more, so each VM keeps its peak of the last day. */
function dailyPeaks(values: Float32Array): Float32Array {
  const falling: { readonly index: number; readonly value: number }[] = [];
  return values.map((value, index) => {
    while (falling.length > 0 && (falling.at(-1)?.value ?? 0) <= value) falling.pop();
    falling.push({ index, value });
    if (falling[0]?.index === index - DAY_MS / SAMPLE_MS) falling.shift();
    return falling[0]?.value ?? value;
  });
}

/** Only the work of finished tasks counts. */
export function replay(hosts: readonly Vm[], setting: Setting) {
  const results = hosts.map((host) => replayHost(host, setting));
  const total = (name: keyof ReturnType<typeof replayHost>) =>
    results.reduce((sum, each) => sum + each[name], 0);
  return {
    reservedPercent: (100 * hosts.reduce((sum, { cores }) => sum + cores, 0)) / (hosts.length * HOST_CPUS),
    batchPercent: (100 * total("finished") * TASK.workMs) / (total("durationMs") * HOST_CPUS),
    evictedPercent: (100 * total("evicted")) / Math.max(1, total("evicted") + total("finished")),
    changesPerDay: (total("changes") * DAY_MS) / total("durationMs"),
  };
}

function replayHost(host: Vm, { hostMb, percent }: Setting) {
  const capacity = { cpus: HOST_CPUS, memoryMb: hostMb };
  const shareMb = (hostMb * percent) / 100;
  const counts = { finished: 0, evicted: 0, changes: 0, durationMs: host.cpus.length * SAMPLE_MS };
  let running: (typeof TASK)[] = [];
  let previous: GateState | undefined;
  for (let atMs = 0; atMs < counts.durationMs; atMs += STEP_MS) {
    const sample = Math.floor(atMs / SAMPLE_MS);
    const regular = { cpus: host.cpus[sample] ?? 0, memoryMb: host.memoryMb[sample] ?? 0 };
    const { state, victims } = assessLoad(previous, {
      atMs,
      capacity,
      shareMb,
      regular,
      revocable: running,
    });
    if (state.gate !== previous?.gate || state.steps !== previous.steps) counts.changes++;
    previous = state;
    counts.evicted += victims.length;
    const tasks = running.filter((task) => !victims.includes(task));
    const offeredMb = shareMb - withheldMbOf(state, shareMb);
    const slots = Math.floor(Math.min((HOST_CPUS * percent) / 100, offeredMb / TASK.requestedMb));
    while (state.gate === "open" && tasks.length < slots) tasks.push({ ...TASK });
    const idleCpus = Math.max(0, HOST_CPUS - regular.cpus);
    for (const task of tasks) task.workMs -= STEP_MS * Math.min(1, idleCpus / tasks.length);
    running = tasks.filter(({ workMs }) => workMs > 0);
    counts.finished += tasks.length - running.length;
  }
  return counts;
}
