// A test cluster with preemption on, and with helpers that play the frameworks, the agents and the leader's timer.
import type { Resources } from "../../../../src/allocator/index.ts";
import { explainDemand } from "../../../../src/explain/queue/explain.ts";
import {
  type AgentId,
  asId,
  asMillis,
  asTerm,
  type FrameworkId,
  type RoleName,
} from "../../../../src/kernel/ids.ts";
import type { Effect } from "../../../../src/state/effects.ts";
import { FORMAT_VERSION } from "../../../../src/state/format.ts";
import type { Offer, Task } from "../../../../src/state/model.ts";
import type { Policy } from "../../../../src/state/policy.ts";
import type { Demand, DemandVerdict, Request } from "../../../../src/state/scheduling/model.ts";
import { Cluster, scalars, type TaskOverrides, taskSpec } from "./cluster.ts";

type Amounts = Readonly<Record<string, number>>;

export function demand(role: string, cpus: number, more: Partial<Demand> = {}): Demand {
  const placement = { onePerAgent: false, agentId: null, excludedAgentIds: [], constraints: null };
  const resources = scalars({ cpus });
  return {
    name: "work",
    role: asId(role),
    resources,
    count: 1,
    priority: 0,
    preemptible: false,
    ...placement,
    ...more,
  };
}

export class PreemptingCluster extends Cluster {
  constructor(policy: Partial<Policy> = {}, format = FORMAT_VERSION) {
    super();
    this.do({ kind: "raise-format", format });
    this.setPolicy({ preemption: true, ...policy });
    this.wait(60_000);
  }

  cpuAgent(cpus: number, more: Resources = []): AgentId {
    return this.agent([...scalars({ cpus }), ...more]);
  }

  /** Subscribes a framework that states no demand and suppresses offers. */
  team(role: string, request: Partial<Request> = {}): FrameworkId {
    const frameworkId = this.subscribe({ roles: [asId(role)], failoverTimeoutMs: 1_000_000 });
    this.request(frameworkId, request);
    this.do({ kind: "suppress", frameworkId, roles: [] });
    return frameworkId;
  }

  request(frameworkId: FrameworkId, request: Partial<Request>): void {
    this.do({
      kind: "request",
      frameworkId,
      demands: [],
      budgets: [],
      protectsOtherTasks: false,
      ...request,
    });
  }

  quota(role: string, guarantees: Amounts, limits: Amounts = {}): void {
    const millis = (amounts: Amounts) =>
      Object.entries(amounts).map(([name, n]) => [name, n * 1_000] as const);
    const quota = { guarantees: millis(guarantees), limits: millis(limits) };
    this.do({ kind: "update-quotas", quotas: [{ role: asId<RoleName>(role), quota }], force: true });
  }

  /** Returns the framework's ordinary offer on the agent, and leaves the framework suppressed. */
  offerOn(frameworkId: FrameworkId, agentId: AgentId): Offer | undefined {
    this.do({ kind: "revive", frameworkId, roles: [] });
    let found: Offer | undefined;
    for (
      let offers = this.allocate();
      offers.length > 0 && found === undefined;
      offers = found ? [] : this.allocate()
    ) {
      found = offers.find((offer) => offer.frameworkId === frameworkId && offer.agentId === agentId);
      for (const offer of offers) if (offer !== found) this.decline(offer.frameworkId, [offer.id], 1_000);
    }
    this.do({ kind: "suppress", frameworkId, roles: [] });
    return found;
  }

  /** Starts one running task per id, each a millisecond after the previous one. */
  run(frameworkId: FrameworkId, agentId: AgentId, cpusById: Amounts, more: TaskOverrides = {}): void {
    for (const [id, cpus] of Object.entries(cpusById)) {
      const offer = this.offerOn(frameworkId, agentId);
      if (offer === undefined) throw new Error(`no offer for ${id}`);
      this.wait(1);
      this.accept([offer], [taskSpec(id, agentId, { resources: scalars({ cpus }), ...more })]);
      this.report(frameworkId, id, "TASK_RUNNING");
    }
  }

  report(frameworkId: FrameworkId, id: string, state: Task["state"]): readonly Effect[] {
    const { uuid, effects } = this.status(frameworkId, id, state);
    this.do({
      kind: "acknowledge",
      frameworkId,
      agentId: this.task(frameworkId, id).agentId,
      taskId: asId(id),
      uuid,
    });
    return effects;
  }

  tick(ms = 100): readonly Effect[] {
    this.wait(ms);
    return [...this.do({ kind: "advance-preemptions" }), ...this.do({ kind: "preempt" })];
  }

  liveTasks(): readonly Task[] {
    return [...this.state.frameworks.values()]
      .flatMap(({ tasks }) => [...tasks.values()])
      .filter((task) => task.holdsResources);
  }

  victims(): readonly string[] {
    return this.liveTasks()
      .filter(({ preempted }) => preempted !== undefined)
      .map(({ id }) => id)
      .sort();
  }

  /** States the demands and returns the victims of the next pass. */
  victimsFor(frameworkId: FrameworkId, ...demands: readonly Demand[]): readonly string[] {
    this.request(frameworkId, { demands });
    this.tick();
    return this.victims();
  }

  /** Terminates the tasks that were killed. */
  stopKilled(): readonly Effect[] {
    const killed = this.liveTasks().filter(({ kill }) => kill !== null);
    return killed.flatMap(({ frameworkId, id }) => this.report(frameworkId, id, "TASK_KILLED"));
  }

  offersOf(frameworkId: FrameworkId): readonly Offer[] {
    return [...this.state.offers.values()].filter((offer) => offer.frameworkId === frameworkId);
  }

  explain(frameworkId: FrameworkId): DemandVerdict | undefined {
    const [first] = this.state.preemption.statements.get(frameworkId)?.demands ?? [];
    return first && explainDemand(this.state, frameworkId, first, asMillis(this.now));
  }

  /** Elects a new leader, to which all agents and frameworks reconnect. */
  failOver(): void {
    this.do({ kind: "lead", memberId: asId("m2"), term: asTerm((this.state.leader?.term ?? 0) + 1) });
    this.tick();
    for (const { id, spec } of [...this.state.agents.values()]) {
      const tasks = this.liveTasks().filter(({ agentId }) => agentId === id);
      this.register(
        spec.resources,
        tasks.map((task) => [task.frameworkId, task.id, task.state]),
        id,
      );
    }
    for (const { id, spec } of [...this.state.frameworks.values()]) this.subscribe(spec, id);
    this.tick();
  }
}
