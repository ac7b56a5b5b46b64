// A cluster whose frameworks state their waiting tasks as the SDK does. It runs the real state machine.
import { contains, without } from "../../../src/allocator/index.ts";
import { asId, type FrameworkId } from "../../../src/kernel/ids.ts";
import { FORMAT_VERSION } from "../../../src/state/format.ts";
import type { Offer } from "../../../src/state/model.ts";
import type { Demand, Request } from "../../../src/state/scheduling/model.ts";
import { Cluster, scalars, taskSpec } from "../state/support/cluster.ts";

const TICK_MS = 250;
const TASK = scalars({ cpus: 1, mem: 64 });

interface Workload extends Partial<Omit<Request, "demands">> {
  readonly framework: string;
  readonly role: string;
  readonly name: string;
  readonly count: number;
  readonly durationMs?: number;
  readonly refuseMs?: number;
  readonly demand?: Partial<Demand>;
  readonly taskId?: (launch: number) => string;
}

interface Queue {
  readonly workload: Workload;
  waiting: number;
  launches: number;
}

export class WaitingCluster extends Cluster {
  readonly #queues: Map<FrameworkId, Queue> = new Map();

  constructor(cpus: number, preemption: boolean) {
    super();
    this.do({ kind: "raise-format", format: FORMAT_VERSION });
    this.setPolicy({ preemption });
    this.agent(scalars({ cpus, mem: 4_096 }));
  }

  setQuota(role: string, bounds: { readonly guarantee?: number; readonly limit?: number }): void {
    this.do({ kind: "update-quotas", quotas: [quotaOf(role, bounds)], force: false });
  }

  /** Starts a framework whose tasks need 1 CPU each. */
  start(workload: Workload): FrameworkId {
    const id = this.subscribe({ name: workload.framework, roles: [asId(workload.role)] });
    this.#queues.set(id, { workload, waiting: workload.count, launches: 0 });
    this.#request(id);
    return id;
  }

  setWaiting(id: FrameworkId, waiting: number): void {
    this.#queueOf(id).waiting = waiting;
    this.#request(id);
  }

  run(ms: number): void {
    for (let elapsed = 0; elapsed < ms; elapsed += TICK_MS) {
      this.wait(TICK_MS);
      for (const id of this.#queues.keys()) this.#endTasks(id);
      this.do({ kind: "advance-preemptions" });
      this.do({ kind: "preempt" });
      this.allocate();
      for (const offer of [...this.state.offers.values()]) this.#respond(offer);
    }
  }

  #endTasks(id: FrameworkId): void {
    const { workload } = this.#queueOf(id);
    for (const { id: taskId, kill, launchedAt } of [...this.framework(id).tasks.values()]) {
      if (kill === null && this.now < launchedAt + (workload.durationMs ?? Number.POSITIVE_INFINITY))
        continue;
      this.acknowledge(
        id,
        taskId,
        this.status(id, taskId, kill === null ? "TASK_FINISHED" : "TASK_KILLED").uuid,
      );
      if (kill !== null) this.setWaiting(id, this.#queueOf(id).waiting + 1);
    }
  }

  #respond(offer: Offer): void {
    const { frameworkId, agentId } = offer;
    const queue = this.#queueOf(frameworkId);
    const { name, taskId = (launch) => `${name}-${launch}`, demand } = queue.workload;
    const isExcluded = demand?.excludedAgentIds?.includes(agentId) === true;
    const ids: string[] = [];
    for (
      let free = offer.resources;
      !isExcluded && queue.waiting > 0 && contains(free, TASK);
      free = without(free, TASK)
    ) {
      queue.waiting -= 1;
      ids.push(taskId(queue.launches++));
    }
    if (ids.length === 0) this.decline(frameworkId, [offer.id], queue.workload.refuseMs ?? 1_000);
    else
      this.accept(
        [offer],
        ids.map((id) => taskSpec(id, agentId, { resources: TASK })),
      );
    for (const id of ids)
      this.acknowledge(frameworkId, id, this.status(frameworkId, id, "TASK_RUNNING").uuid);
  }

  #request(frameworkId: FrameworkId): void {
    const { workload, waiting: count } = this.#queueOf(frameworkId);
    const { name, role, budgets = [], protectsOtherTasks = false } = workload;
    const anyAgent = { onePerAgent: false, agentId: null, excludedAgentIds: [], constraints: null };
    const demand: Demand = {
      name,
      role: asId(role),
      resources: TASK,
      count,
      priority: 0,
      preemptible: false,
      ...anyAgent,
      ...workload.demand,
    };
    this.do({
      kind: "request",
      frameworkId,
      demands: count === 0 ? [] : [demand],
      budgets,
      protectsOtherTasks,
    });
  }

  #queueOf(id: FrameworkId): Queue {
    const queue = this.#queues.get(id);
    if (queue === undefined) throw new Error(`no framework ${id}`);
    return queue;
  }
}

/** The amounts are CPUs. */
export function quotaOf(
  role: string,
  { guarantee, limit }: { readonly guarantee?: number; readonly limit?: number },
) {
  const amounts = (cpus: number | undefined) => (cpus === undefined ? [] : [["cpus", cpus * 1_000] as const]);
  return {
    role: asId<Demand["role"]>(role),
    quota: { guarantees: amounts(guarantee), limits: amounts(limit) },
  };
}
