// Converts resources to plain numbers: CPUs, megabytes and GPUs.
import { type Resources, scalarOf } from "../../allocator/index.ts";

export interface Amounts {
  readonly cpus: number;
  readonly mem: number;
  readonly disk: number;
  readonly gpus: number;
}

const MILLIS = 1_000;

export function amountsOf(resources: Resources): Amounts {
  const of = (name: string): number => scalarOf(resources, name) / MILLIS;
  return { cpus: of("cpus"), mem: of("mem"), disk: of("disk"), gpus: of("gpus") };
}

export function sumOf(parts: Iterable<Resources>): Amounts {
  const sum = { cpus: 0, mem: 0, disk: 0, gpus: 0 };
  for (const resources of parts) {
    for (const name of ["cpus", "mem", "disk", "gpus"] as const) sum[name] += scalarOf(resources, name);
  }
  return { cpus: sum.cpus / MILLIS, mem: sum.mem / MILLIS, disk: sum.disk / MILLIS, gpus: sum.gpus / MILLIS };
}
