// The frameworks that a seed has drawn, with their users.
import { hasEnded, isDaemon } from "../../../src/frameworks/kubernetes/core/lookups.ts";
import { sizeOf } from "../../../src/frameworks/kubernetes/core/pod-size.ts";
import { seededRandom } from "../../../src/kernel/random.ts";
import type { AgentMachine } from "../../../src/testkit/machines/agent-machine.ts";
import type { ClusterEnvironment } from "../../../src/testkit/machines/machine.ts";
import type { MasterMachine } from "../../../src/testkit/machines/master-machine.ts";
import type { SimContainer } from "../../../src/testkit/virtual/sim-runtime.ts";
import { EtcdWorkload } from "../../actors/etcd/workload.ts";
import { AppsUser } from "../../actors/users/apps.ts";
import { ContainersUser } from "../../actors/users/containers.ts";
import { JobsUser } from "../../actors/users/jobs.ts";
import { objectOf, type Waiting } from "../../actors/users/objects.ts";
import { TeamsUser } from "../../actors/users/teams.ts";
import { whyReplicasDiffer } from "../../checkers/kubernetes/convergence.ts";
import type { ClusterView } from "../../checkers/workloads/view.ts";
import { FrameworksMachine } from "../../processes/frameworks-machine.ts";
import type { SimDriver } from "../../processes/kubernetes-machine.ts";
import { named } from "../framework-world.ts";
import { KubernetesModel } from "../kubernetes/model.ts";
import { KUBERNETES_ROLE } from "../kubernetes/options.ts";
import type { WorkloadsOptions } from "./options.ts";

/** Upper bounds of what a node with its DaemonSet needs, and a replica of the control plane. */
const NODE_CPUS = 0.4;
const REPLICA_CPUS = 0.7;
const KUBERNETES_MEM = 1_200;

/** What the parts of the world share. */
export interface Context extends ClusterEnvironment {
  readonly options: WorkloadsOptions;
  readonly masters: readonly MasterMachine[];
  readonly agents: readonly AgentMachine[];
  readonly view: ClusterView;
  /** Runs a checker and records its failure. */
  guard(check: () => void): void;
}

export class Tenants {
  readonly machines: readonly FrameworksMachine[] = [];
  readonly users: readonly (AppsUser | JobsUser | ContainersUser)[];
  readonly apps: AppsUser | undefined;
  readonly jobs: JobsUser | undefined;
  readonly teams: TeamsUser;
  readonly kubernetes: KubernetesModel | undefined;
  readonly etcd: EtcdWorkload | undefined;
  readonly #context: Context;

  constructor(context: Context) {
    const { options, view } = context;
    const { has, seed } = options;
    const partOf = (name: string) => ({
      ...options,
      ...context,
      machines: this.machines,
      random: seededRandom(`${seed} ${name}`),
    });
    this.#context = context;
    if (has.kubernetes)
      this.kubernetes = new KubernetesModel({
        ...partOf("kubernetes"),
        replica: view.replica,
        driver: () => this.#driver(),
      });
    const kubernetes = this.kubernetes && { api: this.kubernetes.api, spec: () => options.spec };
    this.machines = named(
      "s",
      options.frameworks,
      (name) =>
        new FrameworksMachine(name, context, { probes: view.probes, hasDocker: has.containers, kubernetes }),
    );
    if (options.hasEtcdClients)
      this.etcd = new EtcdWorkload({ ...context, seed, hosts: this.machines.map(({ name }) => name) });
    if (has.apps) this.apps = new AppsUser(partOf("apps"));
    if (has.jobs) this.jobs = new JobsUser(partOf("jobs"));
    const containers = has.containers ? new ContainersUser(partOf("containers")) : undefined;
    this.users = [this.apps, this.jobs, containers].filter((user) => user !== undefined);
    this.teams = new TeamsUser(partOf("teams"), context);
  }

  running(): readonly SimContainer[] {
    return this.#context.agents.flatMap(({ runtime }) => runtime.running());
  }

  waiting(): readonly Waiting[] {
    return [
      ...[...this.users, this.teams].flatMap((user) => user.waiting()),
      ...(this.apps?.replacements() ?? []),
      ...this.#waitingPods(),
    ];
  }

  whyNotActive(): string | null {
    const user = this.users.find(({ core }) => core === undefined);
    return user === undefined ? null : `${user.store} is not active`;
  }

  whyNoControlPlane(): string | null {
    const { kubernetes } = this;
    return kubernetes
      ? whyReplicasDiffer(this.#context.options.spec, this.#driver()?.core.state, kubernetes.running())
      : null;
  }

  whyNotDone(): string | null {
    const running = this.running();
    const reasons = [
      this.whyNotActive(),
      ...this.users.map((user) => user.whyNotDone(running)),
      this.etcd?.whyNotDone(),
    ];
    if (this.#hasReplica()) reasons.push(this.whyNoControlPlane(), this.kubernetes?.ledger.whyNotMatched());
    return reasons.find((why) => why != null) ?? null;
  }

  #hasReplica(): boolean {
    return this.kubernetes?.running().some(({ node }) => node === undefined) === true;
  }

  #waitingPods(): readonly Waiting[] {
    if (this.kubernetes === undefined) return [];
    if (!this.#hasReplica()) return [waitingPod("control plane", REPLICA_CPUS)];
    const { pods, nodes } = this.kubernetes.api;
    return [...pods.values()]
      .filter((pod) => pod.spec.nodeName === undefined && !hasEnded(pod) && !isDaemon(pod))
      .flatMap(({ metadata: { name }, spec }) => {
        const { cpus = 0 } = sizeOf(spec).scalars;
        return [
          waitingPod(name, cpus + NODE_CPUS),
          ...[...nodes.keys()].map((node) => waitingPod(name, cpus, node)),
        ];
      });
  }

  #driver(): SimDriver | undefined {
    const awake = this.machines.filter(({ life }) => (life?.pausedUntil ?? 0) <= this.#context.loop.now);
    return awake.find(({ kubernetes }) => kubernetes !== undefined)?.kubernetes;
  }
}

function waitingPod(name: string, cpus: number, hostname?: string): Waiting {
  const work = {
    ...objectOf("pod", KUBERNETES_ROLE, name),
    release: 0,
    cpus,
    mem: KUBERNETES_MEM,
    usesClusterNetwork: true,
  };
  return { work, hostname, together: 1 };
}
