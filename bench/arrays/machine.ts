// Measures the whole machine, because shims, tasks and kernel threads are not children of any daemon.
import { readFileSync } from "node:fs";

const MS_PER_TICK = 10;

export interface MachineUsage {
  readonly seconds: number;
  /** Summed over all cores. */
  readonly busyMs: number;
  readonly idleMs: number;
}

export async function measureMachine(work: () => Promise<void>): Promise<MachineUsage> {
  const before = readUsage();
  await work();
  const after = readUsage();
  return {
    seconds: after.seconds - before.seconds,
    busyMs: after.busyMs - before.busyMs,
    idleMs: after.idleMs - before.idleMs,
  };
}

function readUsage(): MachineUsage {
  const ticks = readFileSync("/proc/stat", "utf8").split(/\s+/, 8).slice(1).map(Number);
  const [user = 0, nice = 0, system = 0, idle = 0, ioWait = 0, irq = 0, softIrq = 0] = ticks;
  return {
    seconds: performance.now() / 1_000,
    busyMs: (user + nice + system + irq + softIrq) * MS_PER_TICK,
    idleMs: (idle + ioWait) * MS_PER_TICK,
  };
}
