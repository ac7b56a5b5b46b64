// Connects the core to Kubernetes: informers and the extender's requests become inputs, and actions become API calls.

import type { Duplex } from "node:stream";
import { repeat } from "../../../kernel/concurrency/timers.ts";
import type { Skip } from "../../../kernel/declarations/skips.ts";
import { type Deferred, deferred } from "../../../kernel/deferred.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import type { Logger, Timer } from "../../../kernel/ports.ts";
import type { ExecutorInput, RunningCore, RuntimePorts, SchedulerInput } from "../../runtime/core.ts";
import type { Adopter } from "../../runtime/survivors.ts";
import { Semaphore } from "../../sdk/index.ts";
import type { Demand, DisruptionBudgets } from "../../sdk/pure.ts";
import { hasStatus, type KubernetesClient } from "../client/client.ts";
import { Informer } from "../client/informer.ts";
import type { DaemonSet, Node, Pod, PodDisruptionBudget } from "../client/types.ts";
import { classify } from "../core/adoption.ts";
import { plannedBudgetsOf } from "../core/budgets.ts";
import { KubernetesCore } from "../core/core.ts";
import type { CorePorts, Entry, Input, KubernetesAction } from "../core/model.ts";
import { type CoreStatus, statusOf, waitingPodsOf } from "../core/status.ts";
import type { PendingPods } from "../core/summary.ts";
import type { ClusterSpec } from "../model.ts";
import {
  bindPod,
  createNode,
  isAdoptedOrphan,
  labelNode,
  markNodeStopped,
  removeNode,
  removeOrphanLabel,
  removePod,
  retryPod,
  warnPod,
} from "./actions.ts";
import { createExtenderServer } from "./extender-server.ts";
import { HostPortClaims, type HostPortClaimsOptions } from "./host-port-claims.ts";
import { ACTIONS_IN_FLIGHT_MAX, EXPLAIN_INTERVAL_MS } from "./limits.ts";
import { type Explain, WaitingEvents } from "./waiting-events.ts";

export interface DriverOptions extends Pick<HostPortClaimsOptions, "claims" | "ownPorts"> {
  readonly spec: ClusterSpec;
  readonly stored: readonly { readonly key: string; readonly value: string }[];
  readonly ports: RuntimePorts<Entry>;
  readonly client: KubernetesClient;
  readonly logger: Logger;
  readonly volumesOf: CorePorts["volumesOf"];
  readonly claimsOf: CorePorts["claimsOf"];
  /** No node or pod is launched before it resolves: the bootstrap objects exist, and `volumesOf` knows all volumes. */
  readonly ready?: Promise<unknown>;
  /** The other cluster's name, for each agent that runs a node of another cluster. */
  foreignNodes?(): ReadonlyMap<string, string>;
  readonly explain?: Explain;
}

export class Driver implements RunningCore {
  readonly adopter: Adopter = {
    classify: (task) => classify(this.#core.state, task),
    adopt: (survivors) => this.#core.handle({ kind: "survivors", survivors }),
  };
  readonly #options: DriverOptions;
  readonly #core: KubernetesCore;
  readonly #hostPorts: HostPortClaims;
  #informers: readonly { stop(): void }[] = [];
  readonly #calls = new Semaphore(ACTIONS_IN_FLIGHT_MAX);
  readonly #sockets = new Set<Duplex>();
  /** The extender's requests that wait for the core. */
  readonly #requests = new Map<number, Deferred<readonly string[]>>();
  /** By UID. */
  readonly #budgets = new Map<string, PodDisruptionBudget>();
  #hasBudgets = false;
  #nextRequestId = 0;
  #explainTimer: Timer | undefined;
  #isStopped = false;

  readonly #extender = createExtenderServer({
    filter: (pod, nodeNames) => this.#ask((requestId) => ({ kind: "filter", requestId, pod, nodeNames })),
    bind: async (pod, nodeName) => {
      await this.#ask((requestId) => ({ kind: "bind", requestId, uid: pod.uid, nodeName }));
      await bindPod(this.#options.client, pod, nodeName);
    },
  });

  constructor(options: DriverOptions) {
    const { spec, stored, ports, volumesOf, ready, client } = options;
    this.#options = options;
    this.#hostPorts = new HostPortClaims({
      ...options,
      warn: (pod, message) =>
        warnPod(client, pod, { reason: "HostPortRefused", message }, ports.clock.wallMs()),
    });
    this.#core = new KubernetesCore(spec, stored, {
      ...ports,
      volumesOf,
      claimsOf: options.claimsOf,
      ownsPort: (port) => options.claims.has("pod", port),
      foreignAgents: () => [...(options.foreignNodes?.().keys() ?? [])],
      act: (action) => this.#act(action),
    });
    void Promise.resolve(ready).then(() => this.#watch());
  }

  #watch(): void {
    const { client, ports, logger, explain } = this.#options;
    if (this.#isStopped) return;
    this.#informers = [
      new Informer<Pod>(client, "/api/v1/pods", {
        changed: (pod) => {
          this.#input({ kind: "pod", pod });
          this.#hostPorts.update(pod);
          if (isAdoptedOrphan(pod)) this.#call("remove-orphan-label", () => removeOrphanLabel(client, pod));
        },
        deleted: (pod) => {
          this.#input({ kind: "pod-deleted", pod });
          this.#hostPorts.update(pod, true);
        },
        synced: () => {
          this.#input({ kind: "listed", collection: "pods" });
          this.#hostPorts.synced();
        },
        failed: (error) => logger.debug("cannot watch pods", { error: errorMessage(error) }),
      }),
      new Informer<DaemonSet>(client, "/apis/apps/v1/daemonsets", {
        changed: (daemonSet) => this.#input({ kind: "daemon-set", daemonSet }),
        deleted: (daemonSet) => this.#input({ kind: "daemon-set-deleted", daemonSet }),
      }),
      new Informer<PodDisruptionBudget>(client, "/apis/policy/v1/poddisruptionbudgets", {
        changed: (budget) => this.#onBudgets(() => this.#budgets.set(budget.metadata.uid, budget)),
        deleted: (budget) => this.#onBudgets(() => this.#budgets.delete(budget.metadata.uid)),
        synced: () =>
          this.#onBudgets(() => {
            this.#hasBudgets = true;
          }),
      }),
      new Informer<Node>(client, "/api/v1/nodes", {
        changed: (node) => this.#input({ kind: "node", node }),
        deleted: (node) => this.#input({ kind: "node-deleted", node }),
        synced: () => this.#input({ kind: "listed", collection: "nodes" }),
      }),
    ];
    if (explain === undefined) return;
    const events = new WaitingEvents(client, ports.clock, explain);
    this.#explainTimer = repeat(ports.clock, EXPLAIN_INTERVAL_MS, () =>
      events.update(waitingPodsOf(this.#core.state)).catch((error) => this.#report("explain", error)),
    );
  }

  handle(input: SchedulerInput): Promise<void> {
    return this.#core.handle(input);
  }

  handleExecutor(input: ExecutorInput): void {
    this.#input(input);
  }

  demand(): readonly Demand[] {
    return this.#core.demand();
  }

  pendingPods(): PendingPods {
    return this.#core.pendingPods();
  }

  skips(): readonly Skip[] {
    return this.#core.skips();
  }

  /** The masters retain the previous leader's PodDisruptionBudgets until this one has listed them and their pods. */
  budgets(): DisruptionBudgets {
    const { pods, listed } = this.#core.state;
    const isKnown = this.#hasBudgets && listed.has("pods");
    const planned = isKnown && { planned: plannedBudgetsOf([...this.#budgets.values()], pods) };
    return { ...this.#core.budgets(), ...planned };
  }

  /** A step of the core makes the runtime state the budgets again. */
  #onBudgets(change: () => void): void {
    change();
    this.#input({ kind: "timer" });
  }

  update(spec: ClusterSpec): void {
    this.#input({ kind: "spec", spec });
  }

  status(): CoreStatus {
    return statusOf(this.#core.state);
  }

  /** @param socket a connection from kube-scheduler, after TLS and authentication */
  acceptExtender(socket: Duplex): void {
    this.#sockets.add(socket);
    socket.once("close", () => this.#sockets.delete(socket));
    this.#extender.emit("connection", socket);
    if (this.#isStopped) socket.destroy();
  }

  stop(cause?: Error): void {
    this.#isStopped = true;
    this.#core.stop(cause);
    this.#explainTimer?.cancel();
    this.#hostPorts.stop();
    for (const informer of this.#informers) informer.stop();
    for (const socket of this.#sockets) socket.destroy();
  }

  /** The core rejects input only when the term is ending, or if the input is set aside. */
  #input(input: Input): void {
    this.#core.handle(input).catch(() => undefined);
  }

  #ask(inputOf: (requestId: number) => Input): Promise<readonly string[]> {
    const requestId = this.#nextRequestId++;
    const response = deferred<readonly string[]>();
    this.#requests.set(requestId, response);
    this.#core.handle(inputOf(requestId)).catch(response.reject);
    return response.promise.finally(() => this.#requests.delete(requestId));
  }

  #act(action: KubernetesAction): void {
    const { client, ports } = this.#options;
    if (action.kind === "filtered") this.#requests.get(action.requestId)?.resolve(action.nodeNames);
    else if (action.kind === "launched") {
      const response = this.#requests.get(action.requestId);
      if (action.error === undefined) response?.resolve([]);
      else response?.reject(new Error(action.error));
    } else if (action.kind === "retry-pod")
      this.#call(action.kind, () => retryPod(client, action.pod, ports.clock.wallMs()));
    else if (action.kind === "remove-pod")
      this.#call(action.kind, () => removePod(client, action.pod, ports.clock.wallMs()));
    else if (action.kind === "create-node")
      this.#call(action.kind, () => createNode(client, action.name, action.labels));
    else if (action.kind === "label-node")
      this.#call(action.kind, () => labelNode(client, action.node, action.metadata));
    else if (action.kind === "mark-node-stopped")
      this.#call(action.kind, () => markNodeStopped(client, action.node));
    else this.#call(action.kind, () => removeNode(client, action.node));
  }

  #call(action: string, call: () => Promise<void>): void {
    this.#calls
      .run(async () => (this.#isStopped ? undefined : await call()))
      .catch((error) => this.#report(action, error));
  }

  #report(action: string, error: unknown): void {
    // The object has changed or is gone, which its informer will report.
    if (this.#isStopped || hasStatus(error, 404, 409)) return;
    const { logger, spec } = this.#options;
    logger.warn("a Kubernetes API call failed", { cluster: spec.name, action, error: errorMessage(error) });
  }
}
