// Keeps Docker's networks and the masters' named networks in step, and applies memberships to running tasks.

import { SHARED_PREFIX } from "../../../contract/container-options/network-spec.ts";
import type { NetworkListing } from "../../../contract/network-listing.ts";
import { overlaps } from "../../../kernel/cidr.ts";
import { enqueue } from "../../../kernel/concurrency/enqueue.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { namespacesOfOwner } from "../../../kernel/namespaced-names.ts";
import { noAgentCanJoin } from "../../../placement/networks.ts";
import { FrameworkError, Networks as NamedNetworks } from "../../sdk/index.ts";
import { mapOf, opaque } from "../containers/request/decode.ts";
import type { Engine, Networks } from "../engine.ts";
import type { Caller } from "../http/caller.ts";
import { EngineError, hasStatus, invalid } from "../http/errors.ts";
import type { Container, Endpoint } from "../model.ts";
import { userRequestOf } from "../state/audit.ts";
import { checkStoredSize } from "../state/tables.ts";
import { findByReference } from "../swarm/find.ts";
import { checkCombination, parseEndpoint } from "./endpoints.ts";
import { emitNetworkEvent } from "./events.ts";
import {
  NETWORK_REMOVAL_RETRY_MS,
  NETWORK_REQUEST_TIMEOUT_MS,
  NETWORK_STATUS_CACHE_MS,
  NEW_ADDRESS_CACHE_MS,
  NO_NETWORK_CACHE_MS,
  VIRTUAL_ADDRESSES_CACHE_MS,
} from "./limits.ts";
import {
  builtInNetworks,
  digestOf,
  isAttached,
  isBuiltIn,
  type Network,
  type NetworkRequest,
  taskNetworkOf,
} from "./model.ts";
import { checkEncryption } from "./request.ts";
import { SHARED_NETWORK_CONFLICT } from "./shared.ts";
import { membershipsOf, taskNetworkFields } from "./task-networks.ts";

export class DockerNetworks implements Networks {
  readonly #engine: Engine;
  readonly #named: NamedNetworks;
  /** The latest change of each network or container. */
  readonly #changes = new Map<string, Promise<unknown>>();
  #status: { readonly listing: Promise<NetworkListing>; untilMs: number } | undefined;
  #virtual: { readonly addresses: Promise<ReadonlyMap<string, string>>; readonly atMs: number } | undefined;

  constructor(engine: Engine) {
    const { masters, platform } = engine;
    this.#engine = engine;
    this.#named = new NamedNetworks({ masters, platform, timeoutMs: NETWORK_REQUEST_TIMEOUT_MS });
    engine.signal.addEventListener("abort", () => this.#named.close());
    for (const network of this.#removed.all()) this.#retryRemoval(network);
  }

  get #table() {
    return this.#engine.table<Network>("networks");
  }

  /** By `taskNetwork`, the removed networks whose named networks still exist. */
  get #removed() {
    return this.#engine.table<Network>("removed-networks");
  }

  async list(namespace: string): Promise<readonly Network[]> {
    const isLocal = lacksClusterNetwork(await this.#listing());
    const builtIn = builtInNetworks(namespace).map((each) =>
      isLocal ? { ...each, taskNetwork: each.name } : each,
    );
    return [...builtIn, ...this.#table.list(namespace)];
  }

  async find(namespace: string, reference: string): Promise<Network> {
    return findByReference("network", await this.list(namespace), reference);
  }

  /** The listing scans the cluster's tasks, so polling clients share it. */
  async virtualAddresses(names: readonly string[]): Promise<ReadonlyMap<string, string>> {
    if (names.length === 0) return new Map();
    const cached = this.#virtual;
    const now = this.#engine.clock.monotonicMs();
    const known = await cached?.addresses;
    const isComplete = names.every((name) => known?.has(name));
    const isFresh =
      cached !== undefined &&
      now < cached.atMs + (isComplete ? VIRTUAL_ADDRESSES_CACHE_MS : NEW_ADDRESS_CACHE_MS);
    if (this.#virtual === undefined || (!isFresh && this.#virtual === cached)) {
      const listed = this.#named
        .addresses()
        .then((all) => new Map(all.map(({ name, address }) => [name, address])));
      this.#virtual = { atMs: now, addresses: listed.catch(() => known ?? new Map()) };
    }
    return await this.#virtual.addresses;
  }

  async range(): Promise<string | null> {
    return (await this.#listing()).range;
  }

  create(caller: Caller, request: NetworkRequest): ReturnType<Networks["create"]> {
    const { namespace } = caller;
    const taskNetwork = taskNetworkOf(request.name);
    return this.#change(fullNameOf({ namespace, taskNetwork }), async () => {
      if (this.#table.list(namespace).some((each) => each.taskNetwork === taskNetwork))
        throw new EngineError(409, `network with name ${request.name} already exists`);
      const { clock, random } = this.#engine;
      const id = digestOf(Array.from({ length: 8 }, () => random.uint32()).join());
      const listing = await this.#named.list();
      checkEncryption(request, listing);
      const { subnet, ...rest } = request;
      const warnings = lacksClusterNetwork(listing) ? [noAgentCanJoin(request.name)] : [];
      const usable = subnet !== undefined && this.#isUsable(namespace, subnet.cidr, listing, warnings);
      const network: Network = {
        ...(usable ? request : rest),
        id,
        namespace,
        taskNetwork,
        createdAt: clock.wallMs(),
      };
      const isShared = listing.networks.some(
        ({ name, owner }) => name === taskNetwork && namespacesOfOwner(owner).includes(namespace),
      );
      const exists = isShared || listing.networks.some(({ name }) => name === fullNameOf(network));
      const isAdopted = exists && this.#removed.get(namespace, taskNetwork) === undefined;
      checkStoredSize(network);
      if (!isShared) await this.#named.create(fullNameOf(network));
      const audit = { request: userRequestOf(caller, "created network", taskNetwork) };
      await Promise.all([
        this.#removed.delete(namespace, taskNetwork),
        this.#table.put(namespace, id, isAdopted ? { ...network, isAdopted } : network, audit),
      ]);
      emitNetworkEvent(this.#engine, network, "create");
      return { id, warnings };
    });
  }

  /** Other namespaces may use the same subnet. */
  #isUsable(
    namespace: string,
    cidr: string,
    { range, virtualRange }: NetworkListing,
    warnings: string[],
  ): boolean {
    if (this.#table.list(namespace).some(({ subnet }) => subnet !== undefined && overlaps(subnet.cidr, cidr)))
      throw new EngineError(403, "invalid pool request: Pool overlaps with other one on this address space");
    const taken = [range, virtualRange].find((each) => each !== null && overlaps(each, cidr));
    if (taken)
      warnings.push(`The subnet ${cidr} is ignored: it overlaps with the cluster network's range ${taken}`);
    return !taken;
  }

  remove(caller: Caller, network: Network): Promise<void> {
    const { id, name, namespace } = network;
    return this.#change(fullNameOf(network), async () => {
      if (isBuiltIn(network))
        throw new EngineError(403, `${name} is a pre-defined network and cannot be removed`);
      if (this.#table.get(namespace, id) === undefined)
        throw new EngineError(404, `network ${name} not found`);
      const running = this.#engine.containers.list(namespace).filter(isAttached);
      if (running.some(({ endpoints }) => endpoints.some(({ networkId }) => networkId === id)))
        throw new EngineError(
          403,
          `error while removing network: network ${name} id ${id} has active endpoints`,
        );
      const service = this.#engine.services
        .list(namespace)
        .find(({ spec }) => spec.TaskTemplate.Networks?.some(({ Target }) => Target === id));
      if (service !== undefined)
        throw new EngineError(403, `network ${name} is in use by service ${service.spec.Name}`);
      const request = userRequestOf(caller, "removed network", network.taskNetwork);
      await Promise.all([
        network.isAdopted ? undefined : this.#removed.put(namespace, network.taskNetwork, network),
        this.#table.delete(namespace, id, { request }),
      ]);
      emitNetworkEvent(this.#engine, network, "destroy");
      await this.#removeNamed(network);
    });
  }

  /** The masters keep a named network while a task is on it, such as one that is being killed or is on a lost agent. */
  async #removeNamed(network: Network): Promise<void> {
    const { namespace, taskNetwork, id } = network;
    const { clock, signal } = this.#engine;
    if (signal.aborted || this.#removed.get(namespace, taskNetwork)?.id !== id) return;
    const isGone = await this.#named.remove(fullNameOf(network)).then(
      () => true,
      (error: unknown) => hasStatus(error, 404),
    );
    if (isGone) await this.#removed.delete(namespace, taskNetwork);
    else clock.after(NETWORK_REMOVAL_RETRY_MS, () => this.#retryRemoval(network));
  }

  #retryRemoval(network: Network): void {
    // Only the end of the term makes it fail, and the next term retries.
    this.#change(fullNameOf(network), () => this.#removeNamed(network)).catch(() => undefined);
  }

  checkEndpoints({ namespace, endpoints }: Container): void {
    for (const endpoint of endpoints)
      if (!isBuiltIn(endpoint) && this.#table.get(namespace, endpoint.networkId) === undefined)
        throw new EngineError(404, `network ${endpoint.name} not found`);
  }

  async endpointsFor(
    ...[namespace, mode, requested, options = {}]: Parameters<Networks["endpointsFor"]>
  ): Promise<readonly Endpoint[]> {
    const { warn = () => undefined, links } = options;
    const entries = Object.entries(
      mapOf(opaque).decode(requested ?? {}, "NetworkingConfig.EndpointsConfig", warn) as object,
    );
    if (mode.startsWith(SHARED_PREFIX)) {
      // The CLI repeats the mode as an endpoint.
      if (entries.some(([name]) => !name.startsWith(SHARED_PREFIX))) throw invalid(SHARED_NETWORK_CONFLICT);
      return [];
    }
    const isDefault = (name: string) => name === "" || name === "default";
    // As in Docker, the endpoints replace the default bridge, but not a network that the mode names.
    const primary = isDefault(mode) && entries.length > 0 ? [] : [[mode, null] as const];
    const { containers } = this.#engine;
    const context = { containers, warn, links: links ?? [] };
    const endpoints = new Map<string, Endpoint>();
    for (const [name, settings] of [...primary, ...entries]) {
      const network = await this.find(namespace, isDefault(name) ? "bridge" : name);
      endpoints.set(network.id, parseEndpoint(network, settings, context));
    }
    const all = [...endpoints.values()];
    checkCombination(all);
    if (all.some(({ links, taskNetwork }) => links !== undefined && taskNetwork === "bridge"))
      throw invalid(`Links need the cluster network, but ${noAgentCanJoin("bridge")}`);
    return all;
  }

  async announce(containerId: string): Promise<void> {
    if (this.#engine.containers.get(containerId)?.endpoints.every(isBuiltIn) !== false) return;
    await this.apply(containerId).catch((error: unknown) =>
      this.#engine.logger.warn("docker.names-not-announced", { containerId, error: errorMessage(error) }),
    );
  }

  apply(containerId: string): Promise<void> {
    return this.#change(containerId, async () => {
      const container = this.#engine.containers.get(containerId);
      const taskId = container !== undefined && isAttached(container) && container.runs.at(-1)?.taskId;
      if (container === undefined || !taskId || container.definition.networkContainerId !== undefined) return;
      if (container.endpoints.length > 0 && taskNetworkFields(container).network !== "USER") return;
      try {
        await this.#named.setTaskNetworks(this.#engine.frameworkId() ?? "", taskId, membershipsOf(container));
      } catch (error) {
        // The task has ended in the meantime, and the next one has the new networks.
        if (!hasStatus(error, 404)) throw error;
      }
    });
  }

  #listing(): Promise<NetworkListing> {
    const now = this.#engine.clock.monotonicMs();
    if (this.#status !== undefined && now < this.#status.untilMs) return this.#status.listing;
    const status = { listing: this.#named.list().catch(rethrow), untilMs: now + NO_NETWORK_CACHE_MS };
    status.listing.then(
      ({ agents }) => {
        if (agents.some(({ problem }) => problem === null)) status.untilMs = now + NETWORK_STATUS_CACHE_MS;
      },
      () => undefined,
    );
    this.#status = status;
    return status.listing;
  }

  /** Runs the changes of one object in order. */
  #change<Result>(key: string, work: () => Promise<Result>): Promise<Result> {
    return enqueue(this.#changes, key, work).catch(rethrow);
  }
}

function lacksClusterNetwork({ range, agents }: NetworkListing): boolean {
  return range === null || (agents.length > 0 && agents.every(({ subnet }) => subnet === null));
}

function fullNameOf({ namespace, taskNetwork }: Pick<Network, "namespace" | "taskNetwork">): string {
  return namespace === "" ? taskNetwork : `${namespace}/${taskNetwork}`;
}

/** Passes the masters' refusal on to the client. */
function rethrow(error: unknown): never {
  throw error instanceof FrameworkError ? new EngineError(error.status ?? 503, error.message) : error;
}
