// The parts of the Docker framework during one leadership term, as the Engine API's handlers see them. Methods reject
// with an EngineError that has Docker's status and message, and resolve when their change is persisted.

import type { ImageDetails } from "../../contract/images/api.ts";
import type { Logger, Random } from "../../kernel/ports.ts";
import type { UserRequest } from "../../kernel/user-request.ts";
import type { Quarantine } from "../runtime/records/quarantine.ts";
import type { SteadyClock } from "../runtime/steady-time.ts";
import type { Survivor } from "../runtime/survivors.ts";
import type { AgentClient } from "../sdk/agent/index.ts";
import type { Images as ClusterImages, Platform } from "../sdk/index.ts";
import type { LocalServicesApi } from "../services/public.ts";
import type { NamespaceCache } from "../shared/caches/namespace-cache.ts";
import type { ContainerConfig } from "./containers/api-types.ts";
import type { Caller } from "./http/caller.ts";
import type {
  Container,
  ContainerDefinition,
  Endpoint,
  EngineEvent,
  Health,
  PublishedPort,
  RecordedEvent,
} from "./model.ts";
import type { Network, NetworkRequest } from "./networks/model.ts";
import type { Execs } from "./streams/model.ts";
import type { SwarmServices, TaskContainers } from "./swarm/model.ts";
import type { Volume, VolumeRecord, VolumeSpec } from "./volumes/model.ts";

/** What every part is built from. */
export interface EngineBase {
  readonly masters: readonly string[];
  readonly platform: Platform;
  readonly clock: SteadyClock;
  readonly random: Random;
  readonly logger: Logger;
  readonly namespaces: NamespaceCache;
  readonly servicesApi: LocalServicesApi;
  /** Removes old service versions and finished runs if the namespace's store is full. */
  makeRoom?(namespace: string): Promise<void>;
  /** @throws RequestError if the namespace may add nothing to the store */
  checkRoom(namespace: string): void;
  /** Ends the term. For the exceptions of background work, which would otherwise end the process. */
  readonly fail: (error: unknown) => void;
  readonly events: Events;
  readonly agents: Agents;
  /** Sends requests to agents with the identity of the process. */
  readonly agentClient: AgentClient;
  /** Aborted when the term ends. */
  readonly signal: AbortSignal;
  /** Undefined until the framework has subscribed for the first time. */
  frameworkId(): string | undefined;
  /** The namespaces whose objects the engine lacks although they exist. */
  readonly quarantine?: Quarantine | undefined;
  /** The running tasks of containers that were lost in a restore. */
  orphans(): readonly Survivor[];
  /** Resolves when the containers that were created again have their tasks. */
  adoptOrphans(): Promise<void>;
  /** Returns the persistent objects of one kind, such as `networks`. */
  table<Value>(kind: TableName): Table<Value>;
}

export interface Engine extends EngineBase {
  readonly attachments: Attachments;
  readonly containers: Containers;
  readonly execs: Execs;
  readonly images: Images;
  readonly networks: Networks;
  readonly volumes: Volumes;
  readonly ports: Ports;
  readonly services: SwarmServices;
  readonly tasks: TaskContainers;
}

/** Each has a schema in `records/tables.ts`. */
export type TableName =
  | "builds"
  | "configs"
  | "networks"
  | "nodes"
  | "ports"
  | "removed-networks"
  | "secrets"
  | "services"
  | "volumes";

/** JSON values in the store under `KIND/NAMESPACE/KEY`. Reads see a write at once. */
export interface Table<Value> {
  get(namespace: string, key: string): Value | undefined;
  list(namespace: string): readonly Value[];
  all(): readonly Value[];
  /** Rejects with 413 if the key or the value is too large for the store. */
  put(namespace: string, key: string, value: Value, options?: WriteOptions): Promise<void>;
  delete(namespace: string, key: string, options?: WriteOptions): Promise<void>;
}

export interface WriteOptions {
  readonly secret?: boolean;
  /** For the audit log; see `userRequestOf`. */
  readonly request?: UserRequest | undefined;
}

export interface Events {
  emit(event: EngineEvent): void;
  /** @returns a function that unsubscribes */
  listen(listener: (event: RecordedEvent) => void): () => void;
  /** The namespace's latest events of this term, oldest first. */
  recent(namespace: string): readonly RecordedEvent[];
  forget(namespace: string): void;
}

export interface Attachments {
  /** Registers a client that follows the container's current or next run. @returns a function to call when its output ends */
  add(id: string): () => void;
  /** Resolves when the attached clients have the output of the run that has exited. Undefined if they have it already. */
  draining(id: string): Promise<unknown> | undefined;
}

export interface AgentSummary {
  readonly id: string;
  readonly hostname: string;
  /** `host:port` of the agent's API. */
  readonly address: string;
  readonly isActive: boolean;
  readonly cpus: number;
  readonly memoryMb: number;
  readonly attributes: Readonly<Record<string, string>>;
}

export interface Agents {
  /** The registered agents, at most a few seconds old. */
  list(): Promise<readonly AgentSummary[]>;
  /** Undefined if the agent is unreachable or was removed. */
  find(id: string): Promise<AgentSummary | undefined>;
}

export interface NewContainer {
  readonly id: string;
  /** Generated if absent. */
  readonly name?: string;
  readonly definition: ContainerDefinition;
  readonly endpoints: readonly Endpoint[];
  /** How many task ids an earlier container with this id has used. */
  readonly launches?: number;
}

export interface StopOptions {
  readonly signal?: string;
  /** Negative waits forever. */
  readonly seconds?: number;
}

export interface Containers {
  /** In all namespaces, including internal containers. */
  all(): readonly Container[];
  list(namespace: string): readonly Container[];
  /** Finds a container by id, name or unique id prefix, or throws 404. */
  find(namespace: string, reference: string): Container;
  get(id: string): Container | undefined;
  /**
   * Calls the listener after each persisted change of any container; `after` is undefined once it is removed.
   * @returns a function that unsubscribes
   */
  watch(listener: (before: Container | undefined, after: Container | undefined) => void): () => void;
  create(caller: Caller, container: NewContainer): Promise<Container>;
  /** Resolves when the command runs and its ports are forwarded; to false if it was running already. */
  start(caller: Caller, id: string): Promise<boolean>;
  /** Resolves to false unless a start was waiting for resources. */
  cancelQueuedStart(id: string): Promise<boolean>;
  /** Resolves when the container has exited; to false if it was not running. */
  stop(caller: Caller, id: string, options: StopOptions): Promise<boolean>;
  restart(caller: Caller, id: string, options: StopOptions): Promise<void>;
  /** With SIGKILL, resolves when the container has exited. */
  kill(caller: Caller, id: string, signal: number): Promise<void>;
  setPaused(caller: Caller, id: string, isPaused: boolean): Promise<void>;
  /** Resolves when the container's ports and anonymous volumes reflect its latest change. */
  settled(id: string): Promise<void>;
  remove(
    caller: Caller,
    id: string,
    options: { readonly force: boolean; readonly volumes: boolean },
  ): Promise<void>;
  /** Places the container and creates its writable layer, unless it has one. @returns the address of the layer's agent */
  ensureLayer(caller: Caller, id: string): Promise<string>;
  /** Changes fields that do not affect the container's lifecycle. */
  update(
    id: string,
    change: Partial<Pick<Container, "name" | "definition" | "endpoints">>,
    audit?: UserRequest,
  ): Promise<void>;
  /** Persists the result only if the status has changed. */
  setHealth(id: string, taskId: string, health: Health): void;
}

export interface ResolvedImage {
  /** `sha256:…` */
  readonly id: string;
  /** The reference by which agents find exactly this image. */
  readonly reference: string;
  /** `linux/amd64` */
  readonly platform: string;
  readonly config: Partial<ContainerConfig> & { readonly Volumes?: Readonly<Record<string, object>> };
}

export interface Images {
  /** Its errors are FrameworkErrors; see `engineErrorOf`. */
  readonly client: ClusterImages;
  /** Like `resolve`, with everything that the catalog has. */
  inspect(namespace: string, reference: string): Promise<ImageDetails>;
  /** Finds an image by name, id or id prefix, or rejects with 404. */
  resolve(namespace: string, reference: string): Promise<ResolvedImage>;
}

export interface Networks {
  /** The built-in networks and the namespace's own. */
  list(namespace: string): Promise<readonly Network[]>;
  /** Finds a network by id, name or unique id prefix, or rejects with 404. */
  find(namespace: string, reference: string): Promise<Network>;
  /** @returns the id and the warnings */
  create(caller: Caller, request: NetworkRequest): Promise<{ id: string; warnings: readonly string[] }>;
  remove(caller: Caller, network: Network): Promise<void>;
  /** The range of all container addresses; null if the cluster network is turned off. */
  range(): Promise<string | null>;
  /** Virtual addresses by name, including those of `names` that exist. At most a few seconds old. */
  virtualAddresses(names: readonly string[]): Promise<ReadonlyMap<string, string>>;
  /**
   * Validates the networks of a create request. `mode` is `HostConfig.NetworkMode`, `requested` is the unvalidated
   * `NetworkingConfig.EndpointsConfig`, and `links` is `HostConfig.Links`.
   */
  endpointsFor(
    namespace: string,
    mode: string,
    requested: unknown,
    options?: { readonly links?: readonly string[] | null; readonly warn?: (warning: string) => void },
  ): Promise<readonly Endpoint[]>;
  /** Throws 404 if one of the container's networks has been removed. */
  checkEndpoints(container: Container): void;
  /** Resolves when a container that has just started can be reached by its names from all agents. Never rejects. */
  announce(containerId: string): Promise<void>;
  /** Applies a change of the container's endpoints or name to its task, if it is running. */
  apply(containerId: string): Promise<void>;
}

export interface Volumes {
  /** The namespace's volumes, including those of services and other frameworks. */
  list(caller: Pick<Caller, "namespace" | "rights">): Promise<readonly Volume[]>;
  /** Finds a volume as a Docker client created it, but without a driver that it no longer has. */
  specsOf(namespace: string): Promise<(name: string) => VolumeSpec | undefined>;
  /** The ids of the containers that mount each volume, by its name. */
  usersOf(namespace: string): ReadonlyMap<string, readonly string[]>;
  /** Rejects with 409 if the cluster lacks the driver, or the volume has another one. */
  checkDriver(caller: Caller, volume: Pick<VolumeSpec, "name" | "driver">): Promise<void>;
  /** Creates the volume unless it exists. */
  ensure(caller: Caller, volume: VolumeSpec): Promise<Volume>;
  /** Creates or replaces the volume's record. Reads see it at once. */
  save(caller: Caller, record: VolumeRecord): Promise<void>;
  exemptFromBackups(namespace: string, name: string): Promise<void>;
  /** Deletes the volume's data. Rejects with 409 while a container or a task uses it. */
  remove(caller: Caller, volume: Volume): Promise<void>;
  /** Removes those of a removed container's anonymous volumes that no other container uses. */
  removeAnonymous(container: Container): Promise<void>;
}

/** A container that a published port forwards to. */
export interface PortBackend {
  readonly agentAddress: string;
  readonly containerId: string;
  readonly ipAddress: string;
}

/** The owner of ports is a container or a service, by its id. */
export interface Ports {
  /** Replaces the owner's ports and listens on them. Host port 0 picks a free one. Rejects if a port is taken. */
  reserve(
    namespace: string,
    owner: string,
    ports: readonly PublishedPort[],
  ): Promise<readonly PublishedPort[]>;
  setBackends(namespace: string, owner: string, backends: readonly PortBackend[]): Promise<void>;
  /** Idempotent. */
  release(namespace: string, owner: string): Promise<void>;
}
