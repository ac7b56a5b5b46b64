// An operator that deactivates, drains and reactivates agents and schedules maintenance, through any master that
// considers itself leader. After the fault phase it reactivates every agent, once its drain has finished.
import type { Random } from "../../src/kernel/ports.ts";
import { between, chance, pick } from "../../src/kernel/random.ts";
import type { Master } from "../../src/master/types.ts";
import { machineOf } from "../../src/state/machines.ts";
import type { Agent, AgentSpec, ClusterState, MaintenanceWindow } from "../../src/state/model.ts";
import type { MasterMachine } from "../../src/testkit/machines/master-machine.ts";
import type { EventLoop, Incarnation } from "../../src/testkit/virtual/event-loop.ts";
import type { Trace } from "../../src/testkit/virtual/trace.ts";

/** Polling interval while reverting. */
const POLL_INTERVAL_MS = 500;
/** Values for the maximum grace period, in nanoseconds. */
const GRACE_PERIODS_NS: readonly (bigint | null)[] = [null, 0n, 1_000_000_000n, 60_000_000_000n];

export interface DrainerOptions {
  readonly loop: EventLoop;
  readonly random: Random;
  readonly trace: Trace;
  readonly masters: readonly MasterMachine[];
  /** Mean interval between actions. */
  readonly everyMs: number;
}

export class Drainer {
  readonly #options: DrainerOptions;
  #life: Incarnation = { name: "drainer", alive: true };

  constructor(options: DrainerOptions) {
    this.#options = options;
  }

  start(): void {
    const { loop, random, everyMs } = this.#options;
    loop.schedule(between(random, 1, 2 * everyMs) * 1_000, this.#life, () => {
      this.#act();
      this.start();
    });
  }

  /** Stops new actions and starts reverting the earlier ones. */
  stop(): void {
    this.#life.alive = false;
    this.#life = { name: "drainer", alive: true };
    this.#revert();
  }

  /** Describes what is still to be reverted, or returns null. @param state the latest committed state */
  whyNotDone(state: ClusterState): string | null {
    if (state.maintenance.machines.size > 0) return "there is a maintenance schedule";
    const out = [...state.agents.values()].find(isInactive);
    return out === undefined ? null : `agent ${out.id} is not active: ${out.deactivation?.drain?.state}`;
  }

  #act(): void {
    const { random, trace } = this.#options;
    const master = this.#leader();
    if (master === null) return;
    const agents = [...master.state().agents.values()];
    if (agents.length === 0) return;
    const { id: agentId, spec, deactivation } = pick(random, agents);
    if (chance(random, 1 / 6)) {
      const windows = chance(random, 1 / 2) ? [] : [windowOf(spec, random)];
      trace.line("drainer", `plans maintenance of ${windows.length} machines`);
      void master.submit({ kind: "update-maintenance-schedule", windows });
    } else if (deactivation !== undefined && chance(random, 2 / 3)) {
      trace.line("drainer", `reactivates ${agentId}`);
      void master.submit({ kind: "reactivate-agent", agentId });
    } else if (chance(random, 1 / 3)) {
      trace.line("drainer", `deactivates ${agentId}`);
      void master.submit({ kind: "deactivate-agent", agentId });
    } else {
      trace.line("drainer", `drains ${agentId}`);
      const config = { maxGraceNanos: pick(random, GRACE_PERIODS_NS), markGone: false };
      void master.submit({ kind: "drain-agent", agentId, config });
    }
  }

  #revert(): void {
    const master = this.#leader();
    const { agents, maintenance } = master?.state() ?? {};
    if (maintenance !== undefined && maintenance.machines.size > 0) {
      void master?.submit({ kind: "update-maintenance-schedule", windows: [] });
    }
    for (const agent of agents?.values() ?? []) {
      const { id: agentId, deactivation } = agent;
      if (deactivation !== undefined && deactivation.drain?.state !== "draining")
        void master?.submit({ kind: "reactivate-agent", agentId });
    }
    this.#options.loop.schedule(POLL_INTERVAL_MS * 1_000, this.#life, () => this.#revert());
  }

  /** Picks a master that considers itself leader. During a partition there may be several. */
  #leader(): Master | null {
    const { masters, random } = this.#options;
    const leaders = masters.filter(({ master }) => master?.status().ready === true);
    return leaders.length === 0 ? null : pick(random, leaders).master;
  }
}

/** Ignores disconnected agents: an agent that returned under a new id never finishes its drain. */
function isInactive({ deactivation, connection }: Agent): boolean {
  return deactivation !== undefined && connection.kind === "connected";
}

function windowOf(spec: AgentSpec, random: Random): MaintenanceWindow {
  const unavailability = { start: BigInt(between(random, 0, 3)), duration: null };
  return { machines: [machineOf(spec)], unavailability };
}
