// The Kubernetes world: the framework's core runs pods on real masters and agents, beside a framework with a guarantee,
// while faults are injected. After healing, every pod that fits must run. After the pods are deleted, the nodes must go.
import type { ClusterSpec } from "../../../src/frameworks/kubernetes/model.ts";
import type { Random } from "../../../src/kernel/ports.ts";
import { between, pick, seededRandom } from "../../../src/kernel/random.ts";
import type { HistoryEntry } from "../../../src/master/types.ts";
import { roleCommands } from "../../../src/testkit/roles.ts";
import type { Incarnation } from "../../../src/testkit/virtual/event-loop.ts";
import type { SimContainer } from "../../../src/testkit/virtual/sim-runtime.ts";
import { Drainer } from "../../actors/drainer.ts";
import { EtcdWorkload } from "../../actors/etcd/workload.ts";
import { ApiServer } from "../../actors/kubernetes/api-server.ts";
import { Controllers } from "../../actors/kubernetes/controllers.ts";
import { SimExecutor } from "../../actors/kubernetes/executor.ts";
import { KubeScheduler } from "../../actors/kubernetes/kube-scheduler.ts";
import { Team } from "../../actors/team.ts";
import { whyNodesRemain, whyPodsWait, whyReplicasDiffer } from "../../checkers/kubernetes/convergence.ts";
import { PodLedger } from "../../checkers/kubernetes/pod-ledger.ts";
import { scheduleFaults } from "../../faults/schedule.ts";
import type { Printer, RunResult } from "../cluster/world.ts";
import { FrameworkWorld, named } from "../framework-world.ts";
import { TeamMachine } from "../preemption/team-machine.ts";
import { createGateway } from "./gateway.ts";
import { KubernetesMachine, type SimDriver } from "./machine.ts";
import {
  ACTIONS,
  type Action,
  agentOptions,
  COMPETITOR_ROLE,
  isExecutor,
  type KubernetesOptions,
} from "./options.ts";

const GROUP = { name: COMPETITOR_ROLE, cpus: 1, priority: 0, minHealthy: 0, termMs: 0 };
const SETTLE_TICKS_MAX = 24_000;
const SYNC_MS = 500;
/** Sometimes long enough for the master, and then the framework, to give the agent up. */
const AGENT_LOST_MS_MAX = 150_000;

export class KubernetesWorld extends FrameworkWorld {
  readonly #options: KubernetesOptions;
  readonly #random: Random;
  readonly #api: ApiServer;
  readonly #controllers: Controllers;
  readonly #ledger: PodLedger;
  readonly #machines: readonly KubernetesMachine[];
  readonly #competitor: TeamMachine;
  readonly #drainer: Drainer;
  readonly #etcd: EtcdWorkload;
  readonly #actions: Incarnation = { name: "actions", alive: true };
  readonly #counts = new Map<Action, number>();
  readonly #executors: SimExecutor[] = [];
  #spec: ClusterSpec;

  constructor(options: KubernetesOptions, print: Printer | null = null) {
    super(options, print, agentOptions);
    const { loop, trace, environment, masters } = this;
    const random = seededRandom(`${options.seed} kubernetes`);
    const api = new ApiServer({
      ...{ loop, trace, random },
      // The framework's leader also serves the API servers' storage.
      isAvailable: () => this.#driver() !== undefined && this.#running().some(({ isServing }) => isServing),
      onDisrupted: (pod, cause) => this.verdict.guard(() => this.#ledger.disrupted(pod, cause)),
    });
    this.#options = options;
    this.#spec = options.spec;
    this.#random = random;
    this.#api = api;
    this.#ledger = new PodLedger(api, this.#executors);
    this.#controllers = new Controllers(api, random, options.podCpus, options.hasDaemonSet);
    this.#machines = named("k", 2, (name) => new KubernetesMachine(name, environment, api, () => this.#spec));
    this.#competitor = new TeamMachine(new Team(COMPETITOR_ROLE, [GROUP]), environment);
    this.#drainer = new Drainer({ loop, trace, masters, random, everyMs: options.drainEveryMs ?? 0 });
    this.#etcd = new EtcdWorkload({
      loop,
      network: environment.network,
      seed: options.seed,
      hosts: this.#machines.map(({ name }) => name),
      guard: (check) => this.verdict.guard(check),
    });
    for (const machine of [...this.#machines, this.#competitor]) this.frameworks.push(machine);
    new KubeScheduler({ loop, random, api, extender: createGateway(loop, api, () => this.#driver()) });
  }

  async run(): Promise<RunResult> {
    await this.boot();
    await this.#settle(
      "convergence",
      "the cluster did not start",
      () => this.#configureRoles() ?? this.#whyNoControlPlane(),
    );
    this.#syncRegularly();
    this.#startActions();
    await this.runFor(this.options.ticks);
    this.#stopActions();
    const { state } = this.#ledger;
    const whyNotHealed = () => this.operator.whyNotDone() ?? this.#drainer.whyNotDone(state);
    await this.#settle("convergence", "the cluster did not heal", whyNotHealed);
    await this.#settle("etcd", "the etcd adapter did not recover", () => this.#etcd.whyNotDone());
    this.verdict.guard(() => this.#etcd.check());
    await this.#settle("control-plane", "the control plane lacks its replicas", () =>
      this.#whyNoControlPlane(),
    );
    await this.#settle("pods-run", "the pods and their tasks did not settle", () => this.#whyNotSettled());
    this.#controllers.deleteWorkloads();
    await this.#settle("idle-nodes-go", "an idle cluster keeps resources", () =>
      whyNodesRemain(state, this.#api, this.#running()),
    );
    return this.result({ ...this.#ledger.counts, ...this.#etcd.counts, ...Object.fromEntries(this.#counts) });
  }

  protected committed(entry: HistoryEntry): void {
    this.#ledger.committed(entry);
  }

  protected containerStarted(container: SimContainer): void {
    const machine = this.agents.find(({ name }) => name === container.machine);
    if (machine === undefined || !isExecutor(container.spec)) return;
    const ports = { loop: this.loop, random: this.#random, api: this.#api };
    this.#executors.push(new SimExecutor({ ...ports, machine, container }));
  }

  #driver(): SimDriver | undefined {
    return this.#machines.find(({ driver }) => driver !== undefined)?.driver;
  }

  #running(): readonly SimExecutor[] {
    return this.#executors.filter(({ container }) => container.life.alive);
  }

  #settle(checker: string, message: string, whyNot: () => string | null): Promise<void> {
    return this.until(checker, whyNot, SETTLE_TICKS_MAX, message);
  }

  #whyNoControlPlane(): string | null {
    return whyReplicasDiffer(this.#spec, this.#driver()?.core.state, this.#running());
  }

  #whyNotSettled(): string | null {
    const missing = this.#options.guaranteedCpus - this.#competitor.team.running(GROUP);
    if (missing !== 0) return `the competing framework is ${missing} CPUs below its guarantee`;
    return (
      this.#whyNoControlPlane() ?? this.#ledger.whyNotMatched() ?? whyPodsWait(this.#ledger.state, this.#api)
    );
  }

  /** Submits the competitor's guarantee until it is committed. */
  #configureRoles(): string | null {
    const { guaranteedCpus: cpus } = this.#options;
    if (this.#ledger.state.weights.size > 0) return null;
    const master = this.masters.find((each) => each.master?.status().ready === true)?.master;
    const role = cpus > 0 ? { weight: 1, guarantees: { cpus } } : { weight: 1 };
    for (const command of roleCommands({ [COMPETITOR_ROLE]: role })) void master?.submit(command);
    return "the roles are not configured";
  }

  #syncRegularly(): void {
    this.loop.schedule(SYNC_MS * 1_000, { name: "controllers", alive: true }, () => {
      this.#controllers.reconcile();
      const hasLeader = this.masters.some(({ master }) => master?.status().ready === true);
      const agents =
        hasLeader && this.#api.isAvailable
          ? this.agents.filter(({ agent }) => agent?.status().link.registered)
          : [];
      this.verdict.guard(() => this.#ledger.sample(SYNC_MS, new Set(agents.map(({ name }) => name))));
      this.#syncRegularly();
    });
  }

  #startActions(): void {
    const { actionEveryMs: everyMs, apiFaultProbability, drainEveryMs, agents, agentCpus } = this.#options;
    const random = this.#random;
    const inject: Record<Action, () => void> = {
      "user-acts": () => this.#controllers.act(),
      "competitor-scales": () =>
        this.#scaleCompetitor(pick(random, [0, 2, between(random, 0, agents * agentCpus)])),
      "executor-crashes": () => pick(random, [undefined, ...this.#running()])?.crash(),
      "agent-lost": () => this.#loseAgent(),
      upgraded: () => this.#upgrade(),
    };
    scheduleFaults(
      { loop: this.loop, life: this.#actions, counts: this.#counts, random, everyMs, inject },
      ACTIONS,
    );
    this.#api.faultProbability = apiFaultProbability;
    if (drainEveryMs !== null) this.#drainer.start();
    this.#etcd.start();
    this.startFaults();
  }

  #stopActions(): void {
    this.#actions.alive = false;
    this.#api.faultProbability = 0;
    this.#drainer.stop();
    this.#etcd.stop();
    this.heal();
    this.#scaleCompetitor(this.#options.guaranteedCpus);
  }

  #scaleCompetitor(count: number): void {
    const { team, life } = this.#competitor;
    if (life !== null) this.loop.schedule(0, life, () => team.scale(GROUP, count));
  }

  /** The agent's executors keep running. */
  #loseAgent(): void {
    const machine = pick(this.#random, this.agents);
    machine.kill();
    this.loop.schedule(between(this.#random, 0, AGENT_LOST_MS_MAX) * 1_000, this.#actions, () =>
      machine.start(),
    );
  }

  #upgrade(): void {
    const spec = { ...this.#spec, generation: this.#spec.generation + 1 };
    this.#spec = spec;
    this.#ledger.upgraded();
    for (const { driver } of this.#machines) driver?.input({ kind: "spec", spec });
  }
}
