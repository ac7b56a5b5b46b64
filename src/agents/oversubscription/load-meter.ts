// Measures what an agent's regular and revocable containers use.
import type { ContainerId } from "../../kernel/ids.ts";
import type { ContainerRecord } from "../checkpoints/records.ts";
import { MEBIBYTE } from "../sandboxes/disk-consumers.ts";
import type { Core } from "../supervisor/core.ts";
import type { OpenMeter } from "../usage/sampler.ts";
import { holdsRevocable, topLevelOf } from "./containers.ts";
import type { Amounts, RevocableUsage } from "./policy.ts";

interface Measurement {
  readonly regular: Amounts;
  /** In the order of their launches. Omits evicted containers, whose memory is about to be free. */
  readonly revocable: readonly (RevocableUsage & { readonly id: ContainerId })[];
  readonly totalMb: number;
}

interface Meter {
  readonly read: ReturnType<OpenMeter>;
  previous?: { readonly cpuSeconds: number; readonly atMs: number };
}

/** A container's CPU usage counts from its second measurement. */
export function createLoadMeter(core: Core, openMeter: OpenMeter): (atMs: number) => Promise<Measurement> {
  const meters = new WeakMap<ContainerRecord, Meter>();

  async function measure(container: ContainerRecord, atMs: number): Promise<Amounts> {
    const meter = meters.get(container) ?? { read: openMeter(container.containerId, container.pid) };
    meters.set(container, meter);
    const reading = await meter.read();
    if (reading === null) return { cpus: 0, memoryMb: 0 };
    const { previous } = meter;
    meter.previous = { cpuSeconds: reading.cpuSeconds, atMs };
    const cpus = previous ? (1_000 * (reading.cpuSeconds - previous.cpuSeconds)) / (atMs - previous.atMs) : 0;
    return { cpus: Math.max(0, cpus), memoryMb: reading.memBytes / MEBIBYTE };
  }

  return async (atMs) => {
    const running = [...core.containers.values()].filter(
      ({ phase, pid, spec }) => phase === "running" && pid > 0 && spec.inside === undefined,
    );
    const all = await Promise.all(
      [...Map.groupBy(running, (each) => topLevelOf(core, each))].map(async ([container, parts]) => ({
        container,
        isRevocable: holdsRevocable(container),
        ...sumOf(await Promise.all(parts.map((each) => measure(each, atMs)))),
      })),
    );
    return {
      regular: sumOf(all.filter(({ isRevocable }) => !isRevocable)),
      revocable: all
        .filter(({ isRevocable, container }) => isRevocable && container.revokedFor === undefined)
        .map(({ container, memoryMb }) => ({
          id: container.containerId,
          memoryMb,
          requestedMb: requestedMb(container),
        })),
      totalMb: sumOf(all).memoryMb,
    };
  };
}

function requestedMb({ limits, spec }: ContainerRecord): number {
  const { softMemoryBytes, memoryBytes } = limits ?? spec.limits;
  return (softMemoryBytes ?? memoryBytes) / MEBIBYTE;
}

function sumOf(parts: readonly Amounts[]): Amounts {
  return {
    cpus: parts.reduce((sum, { cpus }) => sum + cpus, 0),
    memoryMb: parts.reduce((sum, { memoryMb }) => sum + memoryMb, 0),
  };
}
