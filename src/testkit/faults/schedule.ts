// Injects planned faults in virtual time, reverts each one when its duration has passed, and records what became of them.
import type { SimulationFindings } from "../report/types.ts";
import type { Incarnation } from "../virtual/event-loop.ts";
import type { ClusterWorld } from "../world.ts";
import { type ActiveFault, type FaultyCluster, injectFault } from "./injector.ts";
import { type FaultKind, toFaultName } from "./names.ts";
import type { PlannedFault } from "./plan.ts";

interface StartedFault extends Omit<PlannedFault, "on">, ActiveFault {
  /** From the creation of the schedule. */
  readonly startedAtMs: number;
  readonly hasMissedTasks: boolean;
}

const AGENT_FAULTS: ReadonlySet<FaultKind> = new Set([
  "agent lost",
  "agent restarts",
  "agent drained",
  "zone lost",
  "gpu lost",
]);

export class FaultSchedule {
  readonly #cluster: FaultyCluster;
  readonly #seed: string;
  readonly #createdAtUs: number;
  readonly #pending = new Set<PlannedFault>();
  readonly #started: StartedFault[] = [];
  #isFinishing = false;

  constructor(cluster: FaultyCluster, seed: string) {
    this.#cluster = cluster;
    this.#seed = seed;
    this.#createdAtUs = cluster.world.loop.now;
  }

  /** @param onInjected called at injection, with the affected machines filled in */
  add(
    planned: PlannedFault,
    seed: string,
    onInjected: (fault: PlannedFault & Pick<ActiveFault, "drains">) => void,
    onReverted?: (fault: PlannedFault) => void,
  ): void {
    const { loop, trace } = this.#cluster.world;
    const life: Incarnation = { name: "faults", alive: true };
    this.#pending.add(planned);
    loop.schedule(planned.atMs * 1_000, life, () => {
      if (this.#isFinishing) return;
      const fault = this.#start(planned, seed);
      const { name, on, durationMs, end } = fault;
      trace.line("faults", `${name}: ${on.join(" ")}`);
      onInjected(fault);
      if (end === undefined) return;
      loop.schedule(durationMs * 1_000, life, () => {
        trace.line("faults", `over: ${name}: ${on.join(" ")}`);
        onReverted?.(fault);
        end();
      });
    });
  }

  /** Starts no more faults, and waits for the drains. @throws Error if a drain cannot finish */
  async finish(): Promise<void> {
    this.#isFinishing = true;
    for (const drain of this.#drains()) await drain.finish();
  }

  findings(): Pick<SimulationFindings, "faults" | "unfinished" | "neverHappened"> {
    const lasting = this.#started.filter(
      ({ startedAtMs, durationMs }) => startedAtMs + durationMs > this.#nowMs(),
    );
    return {
      faults: this.#started.map(({ name, on, startedAtMs, durationMs }) => ({
        seed: this.#seed,
        fault: toFaultName(name),
        on,
        atMs: startedAtMs,
        durationMs,
      })),
      unfinished: [
        ...lasting.map((fault) => `${describe(fault)} has not ended`),
        ...this.#drains().flatMap(({ problems }) => problems),
      ],
      neverHappened: [
        ...[...this.#pending].map((fault) => `a planned ${describe(fault)} was not injected before the end`),
        ...this.#started
          .filter(({ hasMissedTasks }) => hasMissedTasks)
          .map((fault) => `${describe(fault)} affected no task`),
      ],
    };
  }

  #start(planned: PlannedFault, seed: string): StartedFault {
    const used = AGENT_FAULTS.has(planned.name) ? placesWithTasks(this.#cluster.world) : undefined;
    const active = injectFault(this.#cluster, planned, seed);
    const hasMissedTasks = used !== undefined && !active.on.some((name) => used.has(name));
    const fault = { ...planned, ...active, startedAtMs: this.#nowMs(), hasMissedTasks };
    this.#pending.delete(planned);
    this.#started.push(fault);
    return fault;
  }

  #drains() {
    return this.#started.flatMap(({ drains = [] }) => drains);
  }

  #nowMs(): number {
    return Math.round((this.#cluster.world.loop.now - this.#createdAtUs) / 1_000);
  }
}

/** The agents and the zones. */
function placesWithTasks({ agents }: ClusterWorld): ReadonlySet<string | undefined> {
  return new Set(
    agents.flatMap(({ name, zone, runtime }) => (runtime.running().length > 0 ? [name, zone] : [])),
  );
}

function describe({ name, on }: PlannedFault): string {
  return `"${toFaultName(name)}"${on.length === 0 ? "" : ` on ${on.join(" ")}`}`;
}
