// Runs the Kubernetes core against small models of the master, the executors and kube-scheduler, on a manual clock.

import type { Resource, TaskInfo, TaskStatus } from "../../../../../src/contract/types.ts";
import type { Node, Pod } from "../../../../../src/frameworks/kubernetes/client/types.ts";
import { KubernetesCore } from "../../../../../src/frameworks/kubernetes/core/core.ts";
import type {
  CorePorts,
  Input,
  KubernetesAction,
} from "../../../../../src/frameworks/kubernetes/core/model.ts";
import { allowsNode } from "../../../../../src/frameworks/kubernetes/core/selectors.ts";
import { statusOf } from "../../../../../src/frameworks/kubernetes/core/status.ts";
import type { ClusterSpec } from "../../../../../src/frameworks/kubernetes/model.ts";
import type { SchedulerAction } from "../../../../../src/frameworks/runtime/core.ts";
import { steadyClock } from "../../../../../src/frameworks/runtime/steady-time.ts";
import { seededRandom } from "../../../../../src/kernel/random.ts";
import { ManualClock } from "../../../api/support/manual-clock.ts";

const ROUND_MS = 50;
const UNSCHEDULABLE = { conditions: [{ type: "PodScheduled", status: "False", reason: "Unschedulable" }] };
const RUNNING = { phase: "Running", conditions: [{ type: "Ready", status: "True" }] } as const;
const SPEC: ClusterSpec = {
  ...{ name: "dev", role: "dev", replicas: 1, createdAt: 0, generation: 1, programs: { downloads: {} } },
  ...{
    serviceRange: "10.96.0.0/16",
    nodePortRange: "30000-30999",
    pauseImage: "pause",
    nodeIdleTimeoutMs: 10_000,
  },
};

interface Task {
  readonly id: string;
  readonly agent: string;
  readonly info: TaskInfo;
  state: TaskStatus["state"];
}

export class Rig {
  readonly clock = new ManualClock();
  readonly store = new Map<string, string>();
  readonly calls: SchedulerAction[] = [];
  readonly actions: KubernetesAction[] = [];
  readonly tasks = new Map<string, Task>();
  readonly launched: Task[] = [];
  readonly pods = new Map<string, Pod>();
  readonly nodes = new Map<string, Node>();
  /** The CPUs that other frameworks leave on each agent. */
  readonly cpus: Record<string, number>;
  /** Outstanding offers, by id. */
  readonly offers = new Map<string, { readonly agent: string; readonly cpus: number }>();
  /** The message with which an executor fails on an agent. */
  failureOf: (kind: string, agent: string) => string | undefined = () => undefined;
  /** kube-scheduler's own verdict. */
  isFeasible: (pod: Pod, node: string) => boolean = () => true;
  volumeAgent: string | null = null;
  losesAccepts = false;
  executorStartMs = 1000;
  /** How long kube-scheduler takes to try its pods on a Node that has become ready. */
  nodeNoticeMs = 0;
  /** For the next term. */
  restore: CorePorts["restore"];
  writes = 0;
  spec: ClusterSpec;
  core: KubernetesCore;
  readonly #random = seededRandom(1);
  readonly #filters = new Map<string, { readonly until: number; readonly cpus: number }>();
  readonly #requests = new Map<number, { readonly uid: string; readonly node?: string }>();
  readonly #queue = new Set<string>();
  readonly #inbox: (() => void)[] = [];
  #isSuppressed = true;
  #nextId = 0;

  constructor(cpus: Record<string, number>, spec: Partial<ClusterSpec> = {}) {
    this.cpus = cpus;
    this.spec = { ...SPEC, ...spec };
    this.core = new KubernetesCore(this.spec, [], this.#ports());
    this.#connect();
  }

  get status() {
    return statusOf(this.core.state);
  }

  /** The agents of the live tasks with this name. */
  agentsOf(name: string): readonly string[] {
    return [...this.tasks.values()]
      .filter(({ info }) => info.name === name)
      .map(({ agent }) => agent)
      .sort();
  }

  count(kind: SchedulerAction["kind"] | KubernetesAction["kind"]): number {
    return [...this.calls, ...this.actions].filter((each) => each.kind === kind).length;
  }

  input(input: Input): void {
    void this.core.handle(input);
  }

  update(change: Partial<ClusterSpec>): void {
    this.spec = { ...this.spec, ...change };
    this.input({ kind: "spec", spec: this.spec });
  }

  /** @param first an input that precedes the subscription */
  failOver(first?: Input): void {
    this.core.stop();
    for (const each of [this.offers, this.#filters, this.#requests]) each.clear();
    this.#inbox.length = 0;
    this.#isSuppressed = true;
    const stored = [...this.store].map(([key, value]) => ({ key, value }));
    this.core = new KubernetesCore(this.spec, stored, this.#ports());
    if (first !== undefined) this.input(first);
    this.#connect();
  }

  createPod(name: string, cpu: string, spec: Partial<Pod["spec"]> = {}, owner = "ReplicaSet"): void {
    const metadata = { name, namespace: "default", uid: name, resourceVersion: "1" };
    const containers = [{ name: "main", resources: { requests: { cpu } } }];
    this.#putPod({
      metadata: { ...metadata, ownerReferences: [{ kind: owner, name }] },
      spec: { containers, ...spec },
    });
    this.#queue.add(name);
  }

  deletePod(uid: string): void {
    const pod = this.pods.get(uid);
    this.pods.delete(uid);
    if (pod !== undefined) this.input({ kind: "pod-deleted", pod });
    for (const task of this.tasks.values())
      if (task.info.name === `default/${uid}`) this.report(task, "TASK_KILLED");
  }

  report(task: Task, state: TaskStatus["state"], fields: Partial<TaskStatus> = {}): void {
    task.state = state;
    if (state !== "TASK_RUNNING" && state !== "TASK_UNREACHABLE") this.tasks.delete(task.id);
    const { task_id, agent_id, executor } = task.info;
    const ids = { task_id, agent_id, ...(executor && { executor_id: executor.executor_id }) };
    this.input({ kind: "status", status: { ...ids, state, healthy: state === "TASK_RUNNING", ...fields } });
  }

  reportAgent(agent: string, state: TaskStatus["state"], fields: Partial<TaskStatus> = {}): void {
    for (const task of [...this.tasks.values()]) if (task.agent === agent) this.report(task, state, fields);
  }

  /** Every message takes one round. @param check runs after every round */
  async run(ms: number, check: () => void = () => {}): Promise<void> {
    for (let elapsed = 0; elapsed < ms; elapsed += ROUND_MS) {
      for (const deliver of this.#inbox.splice(0)) deliver();
      this.#schedule();
      this.#offer();
      this.clock.advance(ROUND_MS);
      await new Promise(setImmediate);
      check();
    }
  }

  #ports(): CorePorts {
    return {
      ...{ clock: steadyClock(this.clock), random: this.#random, foreignAgents: () => [] },
      ...(this.restore && { restore: this.restore }),
      volumesOf: () => ({ volumes: [], agentId: this.volumeAgent }),
      persist: async (groups) => {
        for (const [key, value] of groups.flat()) {
          this.writes++;
          if (value === undefined) this.store.delete(key);
          else this.store.set(key, value);
        }
      },
      send: (call) => this.calls.push(call) && this.#inbox.push(() => this.#onCall(call)),
      act: (action) => this.actions.push(action) && this.#inbox.push(() => this.#onAction(action)),
    };
  }

  #connect(): void {
    this.input({ kind: "subscribed", frameworkId: "framework" });
    for (const node of this.nodes.values()) this.input({ kind: "node", node });
    for (const pod of this.pods.values()) {
      this.input({ kind: "pod", pod });
      if (pod.status === undefined) this.#queue.add(pod.metadata.uid);
    }
    for (const collection of ["pods", "nodes"] as const) this.input({ kind: "listed", collection });
  }

  #putPod(pod: Pod): void {
    this.pods.set(pod.metadata.uid, pod);
    this.input({ kind: "pod", pod });
  }

  freeCpus(agent: string): number {
    const used = [...this.tasks.values()]
      .filter((task) => task.agent === agent)
      .flatMap(({ id, info }) => [
        ...(info.resources ?? []),
        ...(id.startsWith("pod.") ? [] : (info.executor?.resources ?? [])),
      ])
      .reduce((sum, { name, scalar }) => sum + (name === "cpus" ? (scalar?.value ?? 0) : 0), 0);
    return Math.round(((this.cpus[agent] ?? 0) - used) * 1000) / 1000;
  }

  #offer(): void {
    if (this.#isSuppressed) return;
    const offers = Object.keys(this.cpus).flatMap((agent) => {
      const [cpus, filter] = [this.freeCpus(agent), this.#filters.get(agent)];
      const isFiltered =
        filter !== undefined && this.clock.monotonicMs() < filter.until && cpus <= filter.cpus;
      if (cpus <= 0 || isFiltered || [...this.offers.values()].some((offer) => offer.agent === agent))
        return [];
      const id = `offer-${this.#nextId++}`;
      this.offers.set(id, { agent, cpus });
      const resources: Resource[] = [
        { name: "cpus", type: "SCALAR", scalar: { value: cpus } },
        { name: "mem", type: "SCALAR", scalar: { value: 100_000 } },
        { name: "ports", type: "RANGES", ranges: { range: [{ begin: 31_000, end: 32_000 }] } },
      ];
      const attributes = [{ name: "tepui.network", type: "TEXT", text: { value: "cluster" } } as const];
      const ids = { id: { value: id }, framework_id: { value: "framework" }, agent_id: { value: agent } };
      return [{ ...ids, hostname: agent, resources, attributes }];
    });
    if (offers.length > 0) this.input({ kind: "offers", offers });
  }

  #onCall(call: SchedulerAction): void {
    if (call.kind === "suppress" || call.kind === "revive") this.#isSuppressed = call.kind === "suppress";
    if (call.kind === "revive") this.#filters.clear();
    if (call.kind === "accept" && !this.losesAccepts)
      for (const info of call.operations.flatMap(({ launch }) => launch?.task_infos ?? []))
        this.#launch(info);
    if (call.kind === "accept" || call.kind === "decline")
      this.#returnOffers(call.offerIds, call.refuseSeconds);
    if (call.kind === "kill") this.#kill(call.taskId);
    if (call.kind === "shutdown") this.#kill(call.executorId);
    if (call.kind === "reconcile") this.#reconcile(call.tasks.map(({ taskId }) => taskId));
  }

  #returnOffers(ids: readonly string[], refuseSeconds: number): void {
    for (const id of ids) {
      const { agent = "", cpus = 0 } = this.offers.get(id) ?? {};
      this.offers.delete(id);
      this.#filters.set(agent, { until: this.clock.monotonicMs() + refuseSeconds * 1000, cpus });
    }
  }

  #reconcile(ids: readonly string[]): void {
    for (const id of ids.length > 0 ? ids : [...this.tasks.keys()]) {
      const task = this.tasks.get(id);
      if (task === undefined)
        this.input({ kind: "status", status: { task_id: { value: id }, state: "TASK_GONE" } });
      else if (task.state !== "TASK_STAGING") this.report(task, task.state);
    }
  }

  #launch(info: TaskInfo): void {
    const task: Task = { id: info.task_id.value, agent: info.agent_id.value, info, state: "TASK_STAGING" };
    this.tasks.set(task.id, task);
    this.launched.push(task);
    const failure = this.failureOf(info.name, task.agent);
    if (failure !== undefined) this.report(task, "TASK_FAILED", { message: failure });
    else if (task.id.startsWith("pod.")) this.report(task, "TASK_RUNNING");
    else this.clock.after(this.executorStartMs, () => this.#becomeReady(task));
  }

  #becomeReady(task: Task): void {
    if (!this.tasks.has(task.id)) return;
    this.report(task, "TASK_RUNNING");
    if (task.info.name !== "node") return;
    const metadata = { name: task.agent, uid: task.id, resourceVersion: "1" };
    const node = { metadata, status: { conditions: [{ type: "Ready", status: "True" }] } };
    this.nodes.set(task.agent, node);
    this.input({ kind: "node", node });
    this.clock.after(this.nodeNoticeMs, () => {
      for (const uid of this.pods.keys()) this.#queue.add(uid);
    });
  }

  /** A controller replaces the pods that a node evicts. */
  #kill(id: string): void {
    const task = this.tasks.get(id);
    if (task === undefined || task.state === "TASK_UNREACHABLE") return;
    for (const { metadata, spec } of [...this.pods.values()]) {
      if (task.info.name !== "node" || spec.nodeName !== task.agent) continue;
      this.deletePod(metadata.uid);
      if (metadata.ownerReferences?.[0]?.kind === "ReplicaSet")
        this.createPod(`${metadata.uid}-next`, "", { containers: spec.containers });
    }
    this.report(task, "TASK_KILLED");
    this.input({ kind: "executor-terminated", agentId: task.agent, executorId: id });
  }

  #schedule(): void {
    for (const uid of this.#queue) {
      const pod = this.pods.get(uid);
      if ([...this.#requests.values()].some((request) => request.uid === uid)) continue;
      this.#queue.delete(uid);
      if (pod === undefined || pod.spec.nodeName !== undefined) continue;
      const nodeNames = [...this.nodes.keys()].filter(
        (node) => allowsNode(pod, node, {}) && this.isFeasible(pod, node),
      );
      if (nodeNames.length === 0) this.#putPod({ ...pod, status: UNSCHEDULABLE });
      else this.input({ kind: "filter", requestId: this.#request({ uid }), pod, nodeNames });
    }
  }

  #request(request: { readonly uid: string; readonly node?: string }): number {
    this.#requests.set(this.#nextId, request);
    return this.#nextId++;
  }

  #onAction(action: KubernetesAction): void {
    if (action.kind === "retry-pod") this.#queue.add(action.pod.metadata.uid);
    else if (action.kind === "remove-pod") this.deletePod(action.pod.metadata.uid);
    else if (action.kind === "remove-node") {
      this.nodes.delete(action.node.metadata.name);
      this.input({ kind: "node-deleted", node: action.node });
    } else if (action.kind === "create-node") {
      const metadata = { name: action.name, uid: `new-${action.name}`, resourceVersion: "1" };
      const node = { metadata, status: { conditions: [{ type: "Ready", status: "True" }] } } as Node;
      this.nodes.set(action.name, node);
      this.input({ kind: "node", node });
    } else this.#onResponse(action);
  }

  #onResponse(action: Extract<KubernetesAction, { requestId: number }>): void {
    const { uid = "", node = "" } = this.#requests.get(action.requestId) ?? {};
    this.#requests.delete(action.requestId);
    const pod = this.pods.get(uid);
    if (pod === undefined) return;
    if (action.kind === "launched") {
      if (action.error !== undefined) this.#queue.add(uid);
      else this.#putPod({ ...pod, spec: { ...pod.spec, nodeName: node }, status: RUNNING });
      return;
    }
    const [nodeName] = action.nodeNames;
    if (nodeName === undefined) this.#putPod({ ...pod, status: UNSCHEDULABLE });
    else this.input({ kind: "bind", requestId: this.#request({ uid, node: nodeName }), uid, nodeName });
  }
}
