// Allocates host ports. All namespaces share them, since they are ports of the API's hosts.

import { isDeepStrictEqual } from "node:util";
import { Semaphore } from "../../../kernel/concurrency/semaphore.ts";
import type { ClaimRefusal } from "../../../kernel/declarations/claims.ts";
import { errorMessage, hasCode } from "../../../kernel/errors.ts";
import { containsPort, type PortRange } from "../../../placement/resources/ports.ts";
import type { WorkloadClaims } from "../../runtime/claim-registry.ts";
import type { Claims } from "../../runtime/claims.ts";
import { publishablePorts, refusalOf } from "../../shared/definitions/published-ports.ts";
import type { EngineBase, PortBackend, Ports, Table } from "../engine.ts";
import { EngineError, invalid } from "../http/errors.ts";
import type { PublishedPort } from "../model.ts";
import type { PortForwarder } from "./forwarder.ts";
import { DYNAMIC_PORT_ATTEMPTS_MAX, NAMESPACE_PUBLISHED_PORTS_MAX } from "./limits.ts";
import { addressOf, type HostPort, type OwnedRecord, overlap, PORTS_TABLE, recordKeyOf } from "./model.ts";
import { dynamicRanges, type PortPolicy } from "./policy.ts";

/** Keeps the error short. */
const REFUSED_PORTS_LISTED_MAX = 5;

export interface Publishing extends PortPolicy {
  readonly forwarder: Pick<PortForwarder, "lead" | "claim" | "unclaim" | "set">;
}

/** The state of one reservation. */
interface Allocation {
  readonly taken: ReadonlyMap<number, readonly HostPort[]>;
  readonly previous: readonly PublishedPort[];
  readonly own: readonly number[];
  /** Takes ports in the masters' registry, and returns their refusal. */
  readonly claim: (ports: readonly number[]) => Promise<ClaimRefusal | undefined>;
}

/** Creates the term's client of the masters' registry. */
export type OpenClaims = (inUse: () => Iterable<WorkloadClaims>) => Pick<Claims, "take" | "release" | "sync">;

export class PublishedPorts implements Ports {
  readonly #publishing: Publishing;
  readonly #table: Table<OwnedRecord>;
  readonly #engine: Pick<EngineBase, "random" | "signal">;
  readonly #claims: ReturnType<OpenClaims> | undefined;
  /** Reservations run one at a time, because each waits for its listeners. */
  readonly #reservations = new Semaphore(1);

  constructor(
    engine: Pick<EngineBase, "table" | "random" | "signal">,
    publishing: Publishing,
    openClaims?: OpenClaims,
  ) {
    this.#engine = engine;
    this.#publishing = publishing;
    this.#table = engine.table(PORTS_TABLE);
    const records = this.#table.all().map((each) => [recordKeyOf(each.namespace, each.owner), each] as const);
    publishing.forwarder.lead(new Map(records), engine.signal);
    this.#claims = openClaims?.(() =>
      this.#table.all().map((each) => claimsOf(each, hostPortsOf(each.ports))),
    );
    void this.#claims?.sync();
  }

  async reserve(
    namespace: string,
    owner: string,
    requests: readonly PublishedPort[],
  ): Promise<readonly PublishedPort[]> {
    if (requests.length === 0) return await this.release(namespace, owner).then(() => []);
    const own = await this.#publishing.ownPorts();
    assertPublishable(requests, this.#publishing.allowed, own);
    const taken: (readonly WorkloadClaims[])[] = [];
    const claim = (ports: readonly number[]) => {
      const claims = [claimsOf({ namespace, owner }, ports)];
      taken.push(claims);
      return this.#claims?.take(claims) ?? Promise.resolve(undefined);
    };
    const reservation = this.#reservations.run(async () => {
      const ports = await this.#allocate(namespace, owner, requests, { own, claim });
      const { backends = [] } = this.#table.get(namespace, owner) ?? {};
      return { ports, persisted: this.#put({ namespace, owner, ports, backends }) };
    });
    try {
      const { ports, persisted } = await reservation;
      await persisted;
      return ports;
    } finally {
      for (const claims of taken) void this.#claims?.release(claims);
    }
  }

  async setBackends(namespace: string, owner: string, backends: readonly PortBackend[]): Promise<void> {
    const record = this.#table.get(namespace, owner);
    if (record !== undefined) await this.#put({ ...record, backends });
  }

  async release(namespace: string, owner: string): Promise<void> {
    if (this.#engine.signal.aborted) return;
    this.#publishing.forwarder.set(recordKeyOf(namespace, owner), undefined);
    if (this.#table.get(namespace, owner) === undefined) return;
    await this.#table.delete(namespace, owner);
    await this.#claims?.sync();
  }

  async #put(record: OwnedRecord): Promise<void> {
    const { namespace, owner, ports } = record;
    const { forwarder } = this.#publishing;
    try {
      if (this.#engine.signal.aborted) throw new EngineError(503, "the leader has changed");
      if (isDeepStrictEqual(record, this.#table.get(namespace, owner))) return;
      const persisted = this.#table.put(namespace, owner, record);
      // The table refuses a record that is too large.
      if (this.#table.get(namespace, owner) === record) forwarder.set(recordKeyOf(namespace, owner), record);
      await persisted;
    } catch (error) {
      for (const port of ports) forwarder.unclaim(port);
      throw error;
    }
  }

  async #allocate(
    namespace: string,
    owner: string,
    requests: readonly PublishedPort[],
    context: Pick<Allocation, "own" | "claim">,
  ): Promise<readonly PublishedPort[]> {
    const record = this.#table.get(namespace, owner);
    const others = this.#table.all().filter((each) => each !== record);
    const used = others.filter((each) => each.namespace === namespace).flatMap(({ ports }) => ports);
    if (used.length + requests.length > NAMESPACE_PUBLISHED_PORTS_MAX)
      throw invalid(
        `A namespace can publish at most ${NAMESPACE_PUBLISHED_PORTS_MAX} ports (NAMESPACE_PUBLISHED_PORTS_MAX)`,
      );
    const taken = new Map<number, readonly HostPort[]>();
    const take = (port: HostPort) => taken.set(port.hostPort, [...(taken.get(port.hostPort) ?? []), port]);
    for (const port of others.flatMap(({ ports }) => ports)) take(port);
    const allocation = { taken, previous: record?.ports ?? [], ...context };
    await this.#claimFixed(requests.filter(isFixed), allocation);
    const assigned = new Map<number, PublishedPort>();
    try {
      // Fixed ports come first, so that no free choice takes one of them.
      for (const [index, request] of [...requests.entries()].sort(
        ([, a], [, b]) => +isFixed(b) - +isFixed(a),
      )) {
        const port = await this.#choose(request, allocation);
        assigned.set(index, port);
        take(port);
      }
    } catch (error) {
      for (const port of assigned.values()) this.#publishing.forwarder.unclaim(port);
      throw error;
    }
    return requests.flatMap((_, index) => assigned.get(index) ?? []);
  }

  /** Docker's own errors come first, because clients know them. */
  async #claimFixed(ports: readonly PublishedPort[], allocation: Allocation): Promise<void> {
    if (ports.length === 0) return;
    for (const port of ports) {
      const refusal = this.#check(port, allocation);
      if (refusal !== null) throw refusal;
    }
    const refused = await allocation.claim(hostPortsOf(ports));
    if (refused !== undefined) throw new EngineError(500, refused.message);
  }

  async #choose(request: PublishedPort, allocation: Allocation): Promise<PublishedPort> {
    const { lastHostPort: _, ...wanted } = request;
    let failure = new EngineError(
      500,
      `Bind for ${addressOf(request)} failed: all ports are allocated. Choose other host ports`,
    );
    let attempts = 0;
    for (const hostPort of this.#candidates(request, allocation.previous)) {
      const port = { ...wanted, hostPort };
      const refusal = this.#check(port, allocation);
      if (refusal !== null) {
        if (isFixed(request)) throw refusal;
        continue;
      }
      const refused = isFixed(request) ? undefined : await allocation.claim([hostPort]);
      if (refused !== undefined) {
        failure = new EngineError(500, refused.message);
        // Another port helps with a conflict, but not with the namespace's limit.
        if (refused.reason !== "in-use" || ++attempts >= DYNAMIC_PORT_ATTEMPTS_MAX) break;
        continue;
      }
      try {
        await this.#publishing.forwarder.claim(port);
        return port;
      } catch (error) {
        this.#publishing.forwarder.unclaim(port);
        failure = listenError(port, error);
        if (!hasCode(error, "EADDRINUSE") || ++attempts >= DYNAMIC_PORT_ATTEMPTS_MAX) break;
      }
    }
    throw failure;
  }

  /** The message does not name the port's owner, who may be in another namespace. */
  #check(port: PublishedPort, { taken, own }: Allocation): Error | null {
    const refusal = refusalOf(port.hostPort, this.#publishing.allowed, own);
    if (refusal !== null) return new EngineError(403, `Bind for ${addressOf(port)} failed: ${refusal}`);
    const isTaken = taken
      .get(port.hostPort)
      ?.some(({ protocol, hostIp }) => protocol === port.protocol && overlap(hostIp, port.hostIp));
    return isTaken
      ? new EngineError(
          500,
          `Bind for ${addressOf(port)} failed: port is already allocated. Choose another host port`,
        )
      : null;
  }

  /** The owner's previous port comes first, so that an update of a service keeps it. */
  *#candidates(request: PublishedPort, previous: readonly PublishedPort[]): Generator<number> {
    const { hostPort, lastHostPort = hostPort, containerPort, protocol } = request;
    const ranges =
      hostPort === 0 ? dynamicRanges(this.#publishing.allowed) : [{ begin: hostPort, end: lastHostPort }];
    for (const each of previous) {
      const isInRange = containsPort(ranges, each.hostPort);
      if (isInRange && each.containerPort === containerPort && each.protocol === protocol)
        yield each.hostPort;
    }
    // A random start keeps a client of an earlier container from reaching the next one.
    for (const range of ranges) yield* rotate(range, hostPort === 0 ? this.#engine.random.uint32() : 0);
  }
}

/** Names all requests for which no port is allowed. */
function assertPublishable(
  requests: readonly PublishedPort[],
  allowed: readonly PortRange[],
  own: readonly number[],
): void {
  const publishable = publishablePorts(allowed, own);
  const messages = requests
    .filter(({ hostPort, lastHostPort = hostPort }) =>
      hostPort === 0
        ? allowed.length === 0
        : !publishable.some(({ begin, end }) => begin <= lastHostPort && end >= hostPort),
    )
    .slice(0, REFUSED_PORTS_LISTED_MAX)
    .map((port) => `Bind for ${addressOf(port)} failed: ${refusalOf(port.hostPort, allowed, own)}`);
  if (messages.length > 0) throw new EngineError(403, [...new Set(messages)].join(". "));
}

function claimsOf(
  { namespace, owner }: Pick<OwnedRecord, "namespace" | "owner">,
  ports: readonly number[],
): WorkloadClaims {
  const path = namespace === "" ? `/${owner}` : `/${namespace}/${owner}`;
  return { path, ports: ports.map(String), hostNames: [] };
}

function hostPortsOf(ports: readonly HostPort[]): readonly number[] {
  return ports.map(({ hostPort }) => hostPort);
}

function isFixed({ hostPort, lastHostPort }: PublishedPort): boolean {
  return hostPort > 0 && lastHostPort === undefined;
}

function* rotate({ begin, end }: PortRange, offset: number): Generator<number> {
  const size = end - begin + 1;
  for (let step = 0; step < size; step++) yield begin + ((offset + step) % size);
}

const LISTEN_ERRORS = {
  EADDRINUSE: "address already in use. A program on the API's machine has it: choose another host port",
  EADDRNOTAVAIL: "cannot assign requested address. Omit the address, or use one of the API's machine",
  EACCES: "permission denied: the services process needs the capability CAP_NET_BIND_SERVICE",
};

function listenError(port: HostPort, error: unknown): EngineError {
  const [, reason = errorMessage(error)] =
    Object.entries(LISTEN_ERRORS).find(([code]) => hasCode(error, code)) ?? [];
  return new EngineError(500, `listen ${port.protocol} ${addressOf(port)}: bind: ${reason}`);
}
