// Schedules each kind of fault as an independent Poisson process. The worlds define what the faults do.
import type { Random } from "../../src/kernel/ports.ts";
import { below } from "../../src/kernel/random.ts";
import type { EventLoop, Incarnation } from "../../src/testkit/virtual/event-loop.ts";

export interface FaultSchedule<Kind extends string> {
  readonly loop: EventLoop;
  /** Injection stops when this ends. */
  readonly life: Incarnation;
  readonly random: Random;
  /** Mean interval by kind. Omitted kinds are never injected. */
  readonly everyMs: Readonly<Partial<Record<Kind, number>>>;
  /** Number of injections by kind. */
  readonly counts: Map<Kind, number>;
  readonly inject: Readonly<Record<Kind, () => void>>;
  /** Returns true if it will inject the fault itself, at a better moment. */
  aim?(kind: Kind): boolean;
}

export function scheduleFaults<Kind extends string>(
  schedule: FaultSchedule<Kind>,
  kinds: readonly Kind[],
): void {
  for (const kind of kinds) scheduleNext(schedule, kind);
}

function scheduleNext<Kind extends string>(schedule: FaultSchedule<Kind>, kind: Kind): void {
  const { loop, life, random, everyMs, counts, inject } = schedule;
  const mean = everyMs[kind];
  if (mean === undefined) return;
  const wait = -Math.log(1 - below(random, 1_000_000) / 1_000_000) * mean;
  loop.schedule(wait * 1_000, life, () => {
    counts.set(kind, (counts.get(kind) ?? 0) + 1);
    if (!schedule.aim?.(kind)) inject[kind]();
    scheduleNext(schedule, kind);
  });
}
