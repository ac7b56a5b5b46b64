// Everything of a Kubernetes cluster that runs outside its framework: the API, kube-scheduler, the controllers and the
// executors, with the checker of their pods.
import type { Random } from "../../../src/kernel/ports.ts";
import type { AgentMachine } from "../../../src/testkit/machines/agent-machine.ts";
import type { MasterMachine } from "../../../src/testkit/machines/master-machine.ts";
import type { EventLoop } from "../../../src/testkit/virtual/event-loop.ts";
import type { SimContainer } from "../../../src/testkit/virtual/sim-runtime.ts";
import type { Trace } from "../../../src/testkit/virtual/trace.ts";
import { ApiServer } from "../../actors/kubernetes/api-server.ts";
import { Controllers } from "../../actors/kubernetes/controllers.ts";
import { SimExecutor } from "../../actors/kubernetes/executor.ts";
import { KubeScheduler } from "../../actors/kubernetes/kube-scheduler.ts";
import { PodLedger } from "../../checkers/kubernetes/pod-ledger.ts";
import type { LogReplica } from "../../checkers/log-replica.ts";
import type { SimDriver } from "../../processes/kubernetes-machine.ts";
import { createGateway } from "./gateway.ts";
import { isExecutor, type KubernetesOptions } from "./options.ts";

const SYNC_MS = 500;

interface ModelOptions extends Pick<KubernetesOptions, "podCpus" | "hasDaemonSet"> {
  readonly loop: EventLoop;
  readonly trace: Trace;
  readonly random: Random;
  readonly masters: readonly MasterMachine[];
  readonly agents: readonly AgentMachine[];
  readonly replica: LogReplica;
  /** The framework's leader. */
  driver(): SimDriver | undefined;
  /** Runs a checker and records its failure. */
  guard(check: () => void): void;
}

export class KubernetesModel {
  readonly api: ApiServer;
  readonly controllers: Controllers;
  readonly ledger: PodLedger;
  /** Until the masters have adopted the agents' tasks after a restore, the log lacks some. */
  isRestoring = false;
  readonly #options: ModelOptions;
  readonly #executors: SimExecutor[] = [];

  constructor(options: ModelOptions) {
    const { loop, trace, random, driver, guard } = options;
    const api = new ApiServer({
      loop,
      trace,
      random,
      // The framework's leader also serves the API servers' storage.
      isAvailable: () => driver() !== undefined && this.running().some(({ isServing }) => isServing),
      onDisrupted: (pod, cause) => guard(() => this.ledger.disrupted(pod, cause)),
    });
    this.#options = options;
    this.api = api;
    this.ledger = new PodLedger(options.replica, api, this.#executors);
    this.controllers = new Controllers(api, random, options.podCpus, options.hasDaemonSet);
    new KubeScheduler({ loop, random, api, extender: createGateway(loop, api, driver) });
  }

  running(): readonly SimExecutor[] {
    return this.#executors.filter(({ container }) => container.life.alive);
  }

  containerStarted(container: SimContainer): void {
    const { loop, random, agents } = this.#options;
    const machine = agents.find(({ name }) => name === container.machine);
    if (machine === undefined || !isExecutor(container.spec)) return;
    this.#executors.push(new SimExecutor({ loop, random, machine, container, api: this.api }));
  }

  /** Runs the controllers and the checker regularly. */
  start(): void {
    const { loop, masters, agents, guard } = this.#options;
    loop.schedule(SYNC_MS * 1_000, { name: "controllers", alive: true }, () => {
      this.controllers.reconcile();
      const isUp = this.api.isAvailable && masters.some(({ master }) => master?.status().ready === true);
      const connected = agents.filter(({ agent }) => isUp && agent?.status().link.registered);
      if (!this.isRestoring)
        guard(() => this.ledger.sample(SYNC_MS, new Set(connected.map(({ name }) => name))));
      this.start();
    });
  }
}
