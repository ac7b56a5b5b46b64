// The Kubernetes clusters of a services process. While it is the leader, it runs those that the registry lists.

import type { Socket } from "node:net";
import { isDeepStrictEqual } from "node:util";
import { OpenResponses } from "../../../http/open-responses.ts";
import { Semaphore } from "../../../kernel/concurrency/semaphore.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { err, ok } from "../../../kernel/result.ts";
import type { UserRequest } from "../../../kernel/user-request.ts";
import type { WorkloadClaims } from "../../runtime/claim-registry.ts";
import { Claims } from "../../runtime/claims.ts";
import { fetchNetworks } from "../../runtime/master-queries.ts";
import type { LeaderTask } from "../../runtime/runtime.ts";
import { Store } from "../../sdk/index.ts";
import { pathOfCluster } from "../api/authorization.ts";
import { findConflict } from "../api/conflicts.ts";
import type { ApiFailure, ClusterStatus, KubeconfigUser, KubernetesClusters } from "../api/types.ts";
import type { ClusterSpec } from "../model.ts";
import type { ClusterRecord } from "../records/registry.ts";
import type { GatewayRoutes, InternalEndpoint } from "./gateway.ts";
import { GatewayList } from "./gateway-list.ts";
import type { HostedCluster } from "./hosted-cluster.ts";
import type { HostingOptions } from "./options.ts";
import { REGISTRY_STORE, Registry } from "./registry.ts";

type Audit = readonly UserRequest[];

export class Clusters implements KubernetesClusters, GatewayRoutes, LeaderTask {
  readonly #options: HostingOptions;
  readonly #store: Store;
  readonly #registry: Registry;
  readonly #gatewayList: GatewayList;
  /** The clusters' NodePort ranges, while this process is the leader. */
  #claims: Promise<Claims> | undefined;
  readonly #hosted = new Map<string, HostedCluster>();
  /** The connections that this process passes on to API servers, with their cluster's revocations when they began. */
  readonly #connections = new Map<Socket, { readonly name: string; readonly revocations: number }>();
  readonly #open: OpenResponses;
  #leaseVersion: number | undefined;
  /** Serializes the API's changes, whose checks span all clusters. */
  readonly #changes = new Semaphore(1);

  constructor(options: HostingOptions) {
    const { masters, clock, logger } = options;
    this.#options = options;
    this.#open = new OpenResponses(clock, logger);
    this.#store = new Store({ masters, name: REGISTRY_STORE });
    this.#registry = new Registry({
      store: this.#store,
      clock,
      onChange: () => {
        this.#closeAfterRevocations();
        void this.#reconcile();
      },
      onError: (error) => logger.debug("cannot list the Kubernetes clusters", { error: errorMessage(error) }),
    });
    this.#gatewayList = new GatewayList(this.#registry, options);
  }

  /** Watches the registry until `close`. A standby needs it for the gateway. */
  open(): void {
    void this.#registry.run();
    this.#gatewayList.start();
  }

  close(): void {
    this.#registry.stop();
    this.#gatewayList.stop();
  }

  get isStarted(): boolean {
    return this.#leaseVersion !== undefined;
  }

  start(leaseVersion: number): Promise<void> {
    this.#leaseVersion = leaseVersion;
    return this.#reconcile();
  }

  async stop(): Promise<void> {
    this.#leaseVersion = undefined;
    void this.#claims?.then(
      (claims) => claims.stop(),
      () => undefined,
    );
    this.#claims = undefined;
    const hosted = [...this.#hosted.values()];
    this.#hosted.clear();
    await Promise.all(hosted.map((cluster) => cluster.stop()));
  }

  apiServersOf(name: string): readonly string[] {
    return this.#registry.apiServersOf(name);
  }

  /** An API server that is cut off from its storage goes on deciding by the bindings that it has cached. */
  async admit(name: string, socket: Socket): Promise<boolean> {
    const { isCurrent } = this.#options;
    if (!(await isCurrent()) || socket.destroyed) return false;
    this.#open.watchConnection(socket, async () => {
      if (await isCurrent()) return false;
      throw new Error("the masters cannot tell");
    });
    this.#connections.set(socket, { name, revocations: this.#registry.grantsOf(name).revocations });
    socket.once("close", () => this.#connections.delete(socket));
    return true;
  }

  /** Kubernetes authorizes a watch or a shell only once, and the gateway cannot tell whose a connection is. */
  #closeAfterRevocations(): void {
    const counts = new Map(
      this.#registry.clusters.map(({ spec: { name } }) => [name, this.#registry.grantsOf(name).revocations]),
    );
    for (const [socket, { name, revocations }] of this.#connections)
      if (counts.get(name) !== revocations) socket.destroy();
  }

  accept(name: string, endpoint: InternalEndpoint, socket: Socket): void {
    const active = this.#hosted.get(name)?.active;
    if (active === undefined) socket.destroy();
    else active.accept(endpoint, socket);
  }

  async specs(): Promise<readonly ClusterSpec[]> {
    await this.#registry.loaded();
    return this.#registry.clusters.map(({ spec }) => spec);
  }

  statusOf(name: string): ClusterStatus {
    const hosted = this.#hosted.get(name);
    if (this.#registry.find(name)?.deletion !== undefined)
      return inactiveStatus("deleting", hosted?.deletionStep ?? "stopping its tasks");
    if (hosted?.active !== undefined) return hosted.active.status();
    const error = hosted?.error;
    return error === undefined
      ? inactiveStatus("starting", "loading its state")
      : inactiveStatus("failed", error);
  }

  create(spec: ClusterSpec, audit: Audit, namespaceMax?: number): Promise<ApiFailure | undefined> {
    return this.#change(async () => {
      const networks = await fetchNetworks(this.#options.masters, this.#options.platform);
      const conflict = findConflict(spec, await this.specs(), networks, namespaceMax);
      if (conflict !== undefined) return conflict;
      const claims = await this.#openClaims();
      const nodePorts = [nodePortsOf(spec)];
      const refusal = await claims.take(nodePorts);
      if (refusal !== undefined) return `The NodePort range is not available: ${refusal.message}`;
      return await this.#put({ spec }, audit).finally(() => claims.release(nodePorts));
    });
  }

  #openClaims(): Promise<Claims> {
    const { clock, logger } = this.#options;
    const inUse = () => {
      // This fails the creation of a cluster, and keeps all claims as they are.
      const { unknownRanges, clusters } = this.#registry;
      if (unknownRanges !== undefined) throw unknownRanges;
      return clusters.map(({ spec }) => nodePortsOf(spec));
    };
    const options = { store: this.#store, clock, logger, hasNamespaces: () => true, inUse };
    this.#claims ??= this.#store.list().then(
      ({ entries }) => new Claims({ ...options, stored: entries }),
      (error: unknown) => {
        this.#claims = undefined;
        throw error;
      },
    );
    return this.#claims;
  }

  update(previous: ClusterSpec, spec: ClusterSpec, audit: Audit): Promise<ApiFailure | undefined> {
    return this.#change(async () => {
      const current = this.#registry.find(spec.name);
      if (current?.deletion !== undefined) return `Kubernetes '${spec.name}' is being deleted`;
      return isDeepStrictEqual(current?.spec, previous) ? await this.#put({ spec }, audit) : changed(spec);
    });
  }

  delete(name: string, volumes: boolean, audit: Audit): Promise<ApiFailure | undefined> {
    return this.#change(async () => {
      const current = this.#registry.find(name);
      return current && (await this.#put({ spec: current.spec, deletion: { volumes } }, audit));
    });
  }

  async kubeconfig(name: string, user: KubeconfigUser, gateway: string, audit: Audit) {
    const active = this.#hosted.get(name)?.active;
    if (active !== undefined && (await this.#registry.recordKubeconfig(name, user.principal, audit)))
      return ok({ ...(await active.kubeconfig(user, gateway)), gateways: this.#registry.gatewaysOf(name) });
    const { phase, reason } = this.statusOf(name);
    return err({
      status: 409,
      message: `Kubernetes '${name}' cannot issue a kubeconfig now (${phase}: ${reason})`,
    });
  }

  /** @param change resolves to a conflict, if there is one */
  async #change(change: () => Promise<string | undefined>): Promise<ApiFailure | undefined> {
    const message = await this.#changes.run(change);
    return message === undefined ? undefined : { status: 409, message };
  }

  async #put(record: ClusterRecord, audit: Audit): Promise<string | undefined> {
    return (await this.#registry.put(record, audit)) ? undefined : changed(record.spec);
  }

  async #reconcile(): Promise<void> {
    for (const [name, hosted] of this.#hosted)
      if (this.#registry.find(name) === undefined && this.#hosted.delete(name)) void hosted.stop();
    if (this.#leaseVersion === undefined) return;
    this.#registry.reportUnreadable().catch(() => undefined);
    if (this.#claims !== undefined || this.#registry.clusters.length > 0)
      void this.#openClaims().then(
        (claims) => claims.sync(),
        () => undefined,
      );
    if (this.#registry.clusters.length === 0) return;
    try {
      // A process without clusters does not load the framework.
      const { HostedCluster } = await import("./hosted-cluster.ts");
      const leaseVersion = this.#leaseVersion;
      if (leaseVersion === undefined) return;
      const shared = { ...this.#options, registry: this.#registry, leaseVersion };
      for (const record of this.#registry.clusters) {
        const { name } = record.spec;
        const hosted = this.#hosted.get(name);
        const foreignNodes = () => this.#nodesExcept(name);
        if (hosted === undefined)
          this.#hosted.set(name, new HostedCluster(record, { ...shared, foreignNodes }));
        else hosted.update(record);
      }
    } catch (error) {
      this.#options.logger.error("cannot start the Kubernetes clusters", { error: errorMessage(error) });
    }
  }

  #nodesExcept(name: string): ReadonlyMap<string, string> {
    const others = [...this.#hosted].filter(([other]) => other !== name);
    return new Map(others.flatMap(([other, { nodeAgents }]) => nodeAgents.map((id) => [id, other] as const)));
  }
}

function nodePortsOf(spec: ClusterSpec): WorkloadClaims {
  // Removes leading zeros.
  const range = spec.nodePortRange.split("-").map(Number).join("-");
  return { path: pathOfCluster(spec), ports: [range], hostNames: [] };
}

function inactiveStatus(phase: ClusterStatus["phase"], reason: string): ClusterStatus {
  return { phase, reason, version: null, controlPlane: [], nodes: [], pods: { running: 0, waiting: 0 } };
}

function changed({ name }: ClusterSpec): string {
  return `Kubernetes '${name}' was changed by another request; try again`;
}
