// Turns a packing into the events that reopen, close and drain a pool's machines, into the pool's size, and into what keeps each machine.

import { backoffMs } from "../../../kernel/concurrency/backoff.ts";
import { pushAll } from "../../../kernel/lists.ts";
import type { Context } from "../../commands.ts";
import { decideDeactivate, decideReactivate } from "../../decide/agents/availability.ts";
import type { Decision } from "../../decide/decision.ts";
import { decideDrainRun } from "../../drains/decide.ts";
import type { Event } from "../../events.ts";
import type { Agent, ClusterState } from "../../model.ts";
import { addMachine, type Bin, loadOf, need, type Supply } from "./bins.ts";
import { type KeepReason, keepReason } from "./keep-reason.ts";
import {
  MACHINE_CHANGES_MAX,
  MACHINE_DRAIN_MS_MAX,
  MACHINE_DRAIN_RETRY_MS_MAX,
  MACHINE_IDLE_MS_DEFAULT,
  MACHINE_SETTLE_MS,
  MACHINE_WITH_SERVICES_OPEN_MS_MIN,
} from "./limits.ts";
import { changed, sizingOf } from "./machines.ts";
import type { Packing } from "./packing.ts";
import { isBusy, tenantsOf, workloadPathOf } from "./tenants.ts";
import type { MachineCause, MachineStatus, PoolMachine } from "./types.ts";
import { Vacancy } from "./vacancy.ts";

/** The drain waits for each replacement, moves no data, and removes the agent at its end. */
const DRAIN = { config: { maxGraceNanos: null, markGone: true, waits: true } } as const;

type Joined = Bin & { readonly machine: PoolMachine; readonly agent: Agent };

/** A report has only the time, and needs no events. */
type ResizeContext = Context | Pick<Context, "now">;

export class Resize {
  readonly events: Event[] = [];
  /** By the machine's name. */
  readonly keepReasons: Map<string, KeepReason> = new Map();
  readonly #state: ClusterState;
  readonly #context: ResizeContext;
  readonly #supply: Supply;
  readonly #vacancy: () => Vacancy;
  readonly #closed = new Set<Bin>();
  #changes = 0;

  constructor(state: ClusterState, context: ResizeContext, supply: Supply, vacancy: () => Vacancy) {
    this.#state = state;
    this.#context = context;
    this.#supply = supply;
    this.#vacancy = vacancy;
  }

  /** An agent that joined by other means counts only while it is in use, so that its owner learns when to shrink. */
  get wanted(): number {
    const isUnused = ({ stage, machine, agent, isNeeded }: Bin) =>
      stage === "open" && !machine && !isNeeded && !(agent && isBusy(this.#state, agent));
    const { min, max } = this.#supply.pool.settings;
    return Math.max(
      min,
      Math.min(
        max,
        liveCount(this.#state, this.#supply) - this.#closed.size - this.#supply.bins.filter(isUnused).length,
      ),
    );
  }

  /** @param mayShrink false if the plan has not seen all demand */
  run(mayShrink: boolean, isGrowing: boolean): void {
    const { pool, bins } = this.#supply;
    const joined = bins.filter((bin): bin is Joined => bin.machine !== undefined && bin.agent !== undefined);
    joined.sort((a, b) => loadOf(this.#state, a) - loadOf(this.#state, b));
    const withBins = new Set(joined.map(({ machine }) => machine));
    for (const machine of sizingOf(pool).machines) {
      if (machine.phase === "draining") this.#watchDrain(machine, isGrowing);
      if (!withBins.has(machine)) this.#keep(machine, this.#keepReasonWithoutBin(machine));
    }
    let surplus = liveCount(this.#state, this.#supply) - pool.settings.max;
    for (const bin of joined.filter(({ stage }) => stage === "closed")) {
      if (bin.isEarly === true) {
        this.#keep(bin.machine, keepReason("gang", bin.neededFor?.subject));
        continue;
      }
      if (bin.isNeeded && surplus-- > 0) this.#closed.add(bin);
      if (bin.isNeeded && !this.#closed.has(bin)) this.#reopen(bin.machine, bin.agent, "needed");
      else this.#keep(bin.machine, mayShrink ? this.#advance(bin) : keepReason("paused"));
    }
    for (const bin of joined.filter(({ stage }) => stage === "open"))
      this.#keep(bin.machine, mayShrink ? this.#close(bin) : keepReason("paused"));
  }

  #keep({ name }: PoolMachine, reason: KeepReason | undefined): void {
    if (reason !== undefined) this.keepReasons.set(name, reason);
  }

  #keepReasonWithoutBin({ phase, agentId }: PoolMachine): KeepReason | undefined {
    const agent = agentId && this.#state.agents.get(agentId);
    if (agent?.connection.kind !== "connected" || phase === "deleting") return undefined;
    return keepReason(phase === "draining" ? "draining" : "operator");
  }

  #close(bin: Joined): KeepReason | undefined {
    const { machine, agent, isNeeded, neededFor } = bin;
    const { min, max } = this.#supply.pool.settings;
    const live = liveCount(this.#state, this.#supply) - this.#closed.size;
    const hasServices = tenantsOf(this.#state, agent, "movable").length > 0;
    const leastMs = hasServices ? MACHINE_WITH_SERVICES_OPEN_MS_MIN : MACHINE_SETTLE_MS;
    const openMs = backoffMs(machine.failedDrains ?? 0, leastMs, MACHINE_DRAIN_RETRY_MS_MAX);
    const isSurplus = live > max;
    if (live <= min) return keepReason("minimum");
    if (isNeeded && !isSurplus) return neededFor ?? keepReason("work");
    if (this.#context.now < machine.since + openMs)
      return keepReason(machine.failedDrains ? "drain-failed" : "recent");
    const reason = this.#vacancy().vacate(bin, agent, isSurplus);
    if (reason !== undefined) return reason;
    if (this.#change(machine, "unneeded", { phase: "closed" }, decideDeactivate(this.#state, agent.id)))
      this.#closed.add(bin);
    return undefined;
  }

  /** The drain starts only when no job is left, so it never has to stop one. */
  #advance(bin: Joined): KeepReason | undefined {
    const { machine, agent } = bin;
    const { idleMs = MACHINE_IDLE_MS_DEFAULT } = this.#supply.pool.settings;
    const [job] = tenantsOf(this.#state, agent, "batch");
    if (job !== undefined) return keepReason("jobs", workloadPathOf(this.#state, job));
    if (machine.phase === "closed") this.#change(machine, "jobs-finished", { phase: "idle" });
    if (machine.phase === "closed" || this.#context.now < machine.since + idleMs)
      return keepReason("idle-time");
    // An executor without tasks, such as a Kubernetes node, is still in use until its framework ends it.
    if (agent.executors.size > 0 && agent.tasks.size === 0) return keepReason("executor");
    const reason = this.#vacancy().vacate(bin, agent, true);
    if (reason === undefined) this.#drain(bin);
    else this.#reopen(machine, agent, "needed");
    return reason;
  }

  #drain({ machine, agent }: Joined): void {
    if (!("wall" in this.#context)) return;
    const command = {
      kind: "request-drain",
      agentId: agent.id,
      order: DRAIN,
      batchMs: Number.MAX_SAFE_INTEGER,
    } as const;
    this.#change(
      machine,
      "unneeded",
      { phase: "draining" },
      decideDrainRun(this.#state, command, this.#context),
    );
  }

  /** A pool that has to grow while services move has misjudged the room for them, and keeps the machine instead. */
  #watchDrain(machine: PoolMachine, isGrowing: boolean): void {
    const agent = machine.agentId && this.#state.agents.get(machine.agentId);
    if (agent?.connection.kind !== "connected") return;
    const isMoving = tenantsOf(this.#state, agent, "movable").length > 0;
    const isLate = this.#context.now >= machine.since + MACHINE_DRAIN_MS_MAX;
    if (
      agent.deactivation?.isByAgent ||
      !(agent.drainRun?.step === "failed" || isLate || (isMoving && isGrowing))
    )
      return;
    const drainFailure = agent.drainRun?.failure?.join(" ") ?? "Its services have found no other agent.";
    this.#reopen(
      { ...machine, failedDrains: (machine.failedDrains ?? 0) + 1, drainFailure },
      agent,
      "drain-failed",
    );
  }

  #reopen(machine: PoolMachine, { id: agentId }: Agent, cause: MachineCause): void {
    const command = { kind: "reactivate-agent", agentId, cancelsDrain: true } as const;
    this.#change(machine, cause, { phase: "open" }, decideReactivate(this.#state, command));
  }

  #change(
    machine: PoolMachine,
    cause: MachineCause,
    changes: Partial<MachineStatus>,
    action?: Decision,
  ): boolean {
    if (action?.kind === "rejected" || this.#changes++ >= MACHINE_CHANGES_MAX) return false;
    pushAll(this.events, [changed(this.#supply.pool, machine, cause, changes), ...(action?.events ?? [])]);
    return true;
  }
}

/** Returns one result for each supply. The last pool is the least wanted, so it shrinks first and comes first. */
export function resizeAll(packing: Packing, context: ResizeContext, mayShrink = true): readonly Resize[] {
  const { state } = packing.ledger;
  const isGrowing = packing.supplies.some(({ bins }) => bins.some(({ stage }) => stage === "new"));
  let vacancy: Vacancy | undefined;
  const vacancyOf = () => (vacancy ??= new Vacancy(state, context.now, packing.bins));
  return packing.supplies.toReversed().map((supply) => {
    const resize = new Resize(state, context, supply, vacancyOf);
    resize.run(mayShrink && !packing.isIncomplete, isGrowing);
    return resize;
  });
}

/** The machines that take work or soon will. One whose agent is only disconnected is expected back. */
function liveCount({ agents }: ClusterState, { pool, bins }: Supply): number {
  const absent = sizingOf(pool).machines.filter(
    ({ phase, agentId }) =>
      phase === "open" && agentId && agents.get(agentId)?.connection.kind === "disconnected",
  );
  return absent.length + bins.filter(({ stage, isNeeded }) => stage !== "closed" || isNeeded).length;
}

/** Completes a packing with the machines that the pool's minimum needs. */
export function fillToMinimum(state: ClusterState, supply: Supply): void {
  const { pool, bins, template } = supply;
  let lacking = pool.settings.min - liveCount(state, supply);
  for (const bin of bins)
    if (bin.stage === "closed" && !bin.isNeeded && lacking-- > 0) need(bin, keepReason("minimum"));
  while (template !== undefined && supply.available > 0 && lacking-- > 0) addMachine(supply, template);
}
