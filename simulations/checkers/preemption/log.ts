// Checks every preemption in the committed log. It reads the state for the tasks and agents, but keeps its own record of
// demand and holds, and does not use the code that selects victims.

import type { AgentId } from "../../../src/kernel/ids.ts";
import type { Event, TaskLaunched } from "../../../src/state/events.ts";
import type { ClusterState, Task } from "../../../src/state/model.ts";
import { wholeRequest } from "../../../src/state/scheduling/demand/unchanged.ts";
import type { Outcome, Preemption } from "../../../src/state/scheduling/model.ts";
import { type Check, createCheck } from "../check.ts";
import type { LogReplica } from "../log-replica.ts";
import { DemandLedger } from "./demand-ledger.ts";
import { capacityOf, cpusOf, guaranteeOf, isWithin, lineageOf, liveTasks, totalCpus } from "./usage.ts";

const checkNeeded: Check = createCheck("preemption-needed");
const checkHeld: Check = createCheck("freed-resources-held");
const checkOneRound: Check = createCheck("one-preemption-round");
const checkProtected: Check = createCheck("victims-protected");

/** A hold must survive for at least this long after an election. */
const FAILOVER_MS = 10_000;

/** A preemption whose hold has not ended. */
interface Claim {
  readonly preemption: Preemption;
  isEnforced: boolean;
  /** The wall time of the latest election since the victims were killed. */
  electedAt: number | null;
}

export class PreemptionLog {
  readonly #replica: LogReplica;
  readonly #demand = new DemandLedger();
  readonly #claims = new Map<number, Claim>();
  /** The waiting work whose hold was lost in a leader change, as preemptions by framework. */
  readonly #abandoned = new Map<string, Preemption>();

  constructor(replica: LogReplica) {
    this.#replica = replica;
  }

  get state(): ClusterState {
    return this.#replica.state;
  }

  /** Sees the state before the event. */
  observe(event: Event, wall: number): void {
    this.#forgetUsedClaims();
    if (event.kind === "DemandStated")
      this.#demand.stated({
        ...event,
        ...wholeRequest(this.state.preemption.statements.get(event.frameworkId), event),
      });
    else if (event.kind === "TaskLaunched") this.#launched(event);
    else if (event.kind === "PreemptionStarted") this.#started(event.preemption);
    else if (event.kind === "PreemptionAdvanced" && event.phase === "stopping") this.#enforced(event.id);
    else if (event.kind === "PreemptionReleased" || event.kind === "PreemptionEnded")
      this.#ended(event.id, event.outcome, wall);
    else if (event.kind === "LeaderElected")
      for (const claim of this.#claims.values()) if (claim.isEnforced) claim.electedAt = wall;
  }

  #started(preemption: Preemption): void {
    const { id, frameworkId, name, victims, phase } = preemption;
    this.#claims.set(id, { preemption, isEnforced: phase !== "notice", electedAt: null });
    if (phase !== "notice") return;
    const earlier = this.#abandoned.get(frameworkId);
    checkOneRound(earlier?.name !== name, "a leader change causes a second round of victims", () => ({
      earlier,
      preemption,
    }));
    this.#checkWaiting(preemption);
    for (const { role, reason } of victims)
      if (reason?.kind === "guarantee" || reason?.kind === "fair-share")
        for (const each of lineageOf(role))
          if (!isWithin(preemption.role, each)) this.#checkGuarantee(each, preemption);
  }

  #enforced(id: number): void {
    const claim = this.#claims.get(id);
    if (claim === undefined || claim.isEnforced) return;
    claim.isEnforced = true;
    const { preemption } = claim;
    const victims = liveTasks(this.state).filter((task) => isVictim(preemption, task) && task.kill === null);
    if (victims.length === 0) return;
    this.#checkWaiting(preemption);
    const room = this.#roomOn(preemption.agentId);
    checkNeeded(
      room >= cpusOf(preemption.held),
      "tasks are preempted for a task that would still not fit",
      () => ({ room, preemption }),
    );
    for (const victim of victims) this.#checkBudget(victim, preemption);
  }

  #ended(id: number, outcome: Outcome, wall: number): void {
    const claim = this.#claims.get(id);
    if (claim === undefined) return;
    const { preemption, electedAt } = claim;
    const isInFailover = electedAt !== null && Math.abs(wall - electedAt) < FAILOVER_MS;
    const isWaiting = this.#rankOf(preemption) <= this.#demand.waiting(preemption).min;
    if (outcome === "withdrawn" && isInFailover && isWaiting)
      this.#abandoned.set(preemption.frameworkId, preemption);
    this.#claims.delete(id);
  }

  #launched(launch: TaskLaunched): void {
    const { agentId, frameworkId, taskId, resources } = launch;
    this.#demand.launched(launch);
    this.#abandoned.delete(frameworkId);
    const others = [...this.#claims.values()]
      .filter(({ isEnforced }) => isEnforced)
      .map(({ preemption }) => preemption)
      .filter((each) => each.agentId === agentId && each.frameworkId !== frameworkId);
    // An agent that returns with tasks may have left less room than was held.
    const spare = this.#roomOn(agentId) - heldBy(others);
    const takesHeld = others.length > 0 && spare >= 0 && cpusOf(resources) > spare;
    checkHeld(!takesHeld, "a task takes resources that were freed for another framework", () => ({
      taskId,
      others,
    }));
  }

  #forgetUsedClaims(): void {
    for (const { id, outcome } of this.state.preemption.active.values())
      if (outcome === "launched") this.#claims.delete(id);
  }

  #checkWaiting(preemption: Preemption): void {
    // A framework that has never sent REQUEST has no demand to count.
    if (preemption.demandKey === null) return;
    const [rank, { max: waiting }] = [this.#rankOf(preemption), this.#demand.waiting(preemption)];
    checkNeeded(rank <= waiting, "tasks are preempted for a task that is not waiting", () => ({
      rank,
      waiting,
      preemption,
    }));
  }

  #checkGuarantee(role: string, preemption: Preemption): void {
    const kept = liveTasks(this.state).filter((task) => isWithin(task.role, role) && !this.#isClaimed(task));
    // A reservation counts toward the guarantee even while it is unused.
    const totals = [...this.state.allocator.agents.values()].flatMap(({ total }) => total);
    const reservedIn = (resources: Task["resources"]) =>
      cpusOf(resources.filter(({ meta }) => meta.includes(`"${role}"`)));
    const unused = reservedIn(totals) - reservedIn(kept.flatMap(({ resources }) => resources));
    const restarting = [...this.state.preemption.restartHolds.values()].filter((hold) =>
      isWithin(hold.role, role),
    );
    const cpus =
      totalCpus(kept) +
      totalCpus(restarting) +
      unused +
      heldBy(this.#open().filter((each) => isWithin(each.role, role)));
    const guarantee = guaranteeOf(this.state, role);
    checkProtected(cpus >= guarantee, "preemption takes a role below its guarantee", () => ({
      role,
      cpus,
      guarantee,
      preemption,
    }));
  }

  #checkBudget(victim: Task, preemption: Preemption): void {
    if (victim.state !== "TASK_RUNNING") return;
    for (const { name, taskIdPrefixes, minHealthy } of this.#demand.budgetsOf(victim.frameworkId)) {
      const isMember = ({ id, frameworkId }: Task): boolean =>
        frameworkId === victim.frameworkId && taskIdPrefixes.some((prefix) => id.startsWith(prefix));
      if (!isMember(victim)) continue;
      const { length: healthy } = liveTasks(this.state).filter(
        (task) =>
          isMember(task) &&
          task.state === "TASK_RUNNING" &&
          task.kill === null &&
          !isVictim(preemption, task),
      );
      checkProtected(healthy >= minHealthy, "preemption takes a group below its minimum", () => ({
        name,
        healthy,
        minHealthy,
        preemption,
      }));
    }
  }

  /** Returns the preemption's position, from 1, among the open ones for the same work. */
  #rankOf({ id, frameworkId, name, demandKey }: Preemption): number {
    return this.#open().filter(
      (each) =>
        each.frameworkId === frameworkId &&
        each.name === name &&
        each.demandKey === demandKey &&
        each.id <= id,
    ).length;
  }

  /** Returns the CPUs that are unused once all victims and killed tasks have terminated. */
  #roomOn(agentId: AgentId): number {
    const staying = liveTasks(this.state).filter(
      (task) => task.agentId === agentId && task.kill === null && !this.#isClaimed(task),
    );
    return capacityOf(this.state, agentId) - totalCpus(staying);
  }

  #isClaimed(task: Task): boolean {
    return this.#open().some((preemption) => isVictim(preemption, task));
  }

  #open(): readonly Preemption[] {
    return [...this.#claims.values()].map(({ preemption }) => preemption);
  }
}

function isVictim({ victims }: Preemption, task: Task): boolean {
  return victims.some(
    ({ frameworkId, taskIds }) => frameworkId === task.frameworkId && taskIds.includes(task.id),
  );
}

function heldBy(preemptions: readonly Preemption[]): number {
  return preemptions.reduce((sum, { held }) => sum + cpusOf(held), 0);
}
