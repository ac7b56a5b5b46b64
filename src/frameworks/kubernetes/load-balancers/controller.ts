// Implements Services of the type LoadBalancer. The controller claims a Service's ports and writes the nodes' addresses into
// its status. kube-proxy then forwards those ports, so the traffic needs no process of Tepui.
import { repeat } from "../../../kernel/concurrency/timers.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import type { Clock, Logger, Timer } from "../../../kernel/ports.ts";
import type { PortRange } from "../../../placement/resources/ports.ts";
import type { ListedAgent } from "../../runtime/master-queries.ts";
import { publishablePorts } from "../../shared/definitions/published-ports.ts";
import { hasStatus, type KubernetesClient } from "../client/client.ts";
import { eventOf } from "../client/events.ts";
import { Informer } from "../client/informer.ts";
import { Reconciler } from "../client/reconciler.ts";
import type { PortClaims } from "../network/port-claims.ts";
import { LOAD_BALANCERS_RESYNC_MS, WARNING_REPEAT_MS } from "./limits.ts";
import {
  addressOf,
  conditionOf,
  type EndpointSlice,
  hasOutcome,
  isManaged,
  isSliceOf,
  type Node,
  type Outcome,
  portPolicy,
  portsOf,
  type Service,
  statusPatch,
} from "./objects.ts";
import { forbiddenPortOf, type Host, PortOwners, type PortRules, place, refused } from "./plan.ts";

export interface LoadBalancersOptions {
  readonly client: KubernetesClient;
  readonly claims: PortClaims;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly nodePortRange: string;
  readonly publishedPorts: readonly PortRange[];
  /** The ports of the masters and the services. */
  ownPorts(): readonly number[];
  fetchAgents(): Promise<readonly ListedAgent[]>;
  /** The id of the agent on which a node runs. Undefined if it does not run. */
  agentOf(node: string): string | undefined;
}

export class LoadBalancers {
  readonly #options: LoadBalancersOptions;
  readonly #services: Informer<Service>;
  readonly #nodes: Informer<Node>;
  readonly #slices: Informer<EndpointSlice>;
  /** Has one key, because the Services compete for ports. */
  readonly #reconciler: Reconciler;
  readonly #unsynced = new Set(["services", "nodes", "slices"]);
  /** When each Service got its last event, by UID. */
  readonly #postedAt = new Map<string, number>();
  #appliedPolicy = "";
  #problem: string | null = null;
  readonly #timer: Timer;

  constructor(options: LoadBalancersOptions) {
    const { client, logger } = options;
    this.#options = options;
    this.#reconciler = new Reconciler(
      () => this.#reconcile(),
      (_, error) => logger.warn("kubernetes.load-balancers-not-updated", { error: errorMessage(error) }),
    );
    const handlers = <Item>(collection: string, matters: (item: Item) => boolean) => {
      const changed = (item: Item) => void (this.#unsynced.size === 0 && matters(item) && this.#schedule());
      const synced = () => void (this.#unsynced.delete(collection) && this.#schedule());
      return { changed, deleted: changed, synced };
    };
    const isRelevant = (service: Service) => isManaged(service) || conditionOf(service) !== undefined;
    const isLocal = (slice: EndpointSlice) =>
      this.#managed().some((each) => each.spec.externalTrafficPolicy === "Local" && isSliceOf(slice, each));
    this.#services = new Informer(client, "/api/v1/services", handlers("services", isRelevant));
    this.#nodes = new Informer(
      client,
      "/api/v1/nodes",
      handlers<Node>("nodes", () => true),
    );
    this.#slices = new Informer(
      client,
      "/apis/discovery.k8s.io/v1/endpointslices",
      handlers("slices", isLocal),
    );
    this.#timer = repeat(options.clock, LOAD_BALANCERS_RESYNC_MS, async () => this.#schedule());
  }

  /** The warning of a Service, if one has any. */
  get problem(): string | null {
    return this.#problem;
  }

  stop(): void {
    for (const part of [this.#services, this.#nodes, this.#slices, this.#reconciler]) part.stop();
    this.#timer.cancel();
  }

  #schedule(): void {
    if (this.#unsynced.size === 0) this.#reconciler.add("");
  }

  #managed(): readonly Service[] {
    return [...this.#services.items.values()].filter(isManaged);
  }

  async #reconcile(): Promise<void> {
    const { claims } = this.#options;
    for (const uid of this.#postedAt.keys()) if (!this.#services.items.has(uid)) this.#postedAt.delete(uid);
    for (const service of [...this.#services.items.values()])
      if (!isManaged(service) && conditionOf(service) !== undefined) await this.#report(service, undefined);
    const services = this.#managed();
    await claims.retain(
      "load balancer",
      services.flatMap(portsOf).map(({ port }) => port),
    );
    this.#problem = services.length === 0 ? null : await this.#serve(services);
  }

  /** Returns the first warning. */
  async #serve(services: readonly Service[]): Promise<string | null> {
    const agents = await this.#options.fetchAgents();
    const rules = this.#rules(agents);
    const hosts = this.#hosts(agents);
    const owners = new PortOwners(services);
    let problem: string | null = null;
    for (const service of owners.inOrder) {
      const refusal = await this.#takePorts(service, rules, owners);
      const outcome = refusal ?? place(service, hosts, () => this.#servingNodes(service));
      await this.#report(service, outcome);
      const { namespace, name } = service.metadata;
      if (outcome.type === "Warning")
        problem ??= `the load balancer ${namespace}/${name}: ${outcome.message}`;
    }
    return problem;
  }

  async #takePorts(service: Service, rules: PortRules, owners: PortOwners): Promise<Outcome | undefined> {
    const forbidden = forbiddenPortOf(service, rules);
    if (forbidden !== undefined) return refused("PortNotAllowed", forbidden);
    const ports = portsOf(service).map(({ port }) => port);
    const conflict = owners.conflictOf(service) ?? (await this.#options.claims.take("load balancer", ports));
    if (conflict !== undefined) return refused("PortUnavailable", conflict);
    owners.grant(service);
    await this.#applyPolicy(rules);
    return undefined;
  }

  #rules(agents: readonly ListedAgent[]): PortRules {
    const { publishedPorts, ownPorts, nodePortRange } = this.#options;
    const own = new Set([...ownPorts(), ...agents.map(({ pid }) => Number(pid.split(":").at(-1)))]);
    return { allowed: publishedPorts, own: [...own], nodePorts: rangesIn(nodePortRange) };
  }

  /** A node whose agent is not listed stays, because kube-proxy works without the agent. */
  #hosts(agents: readonly ListedAgent[]): readonly Host[] {
    const used = new Map(agents.map(({ id, used_resources }) => [id, used_resources?.ports]));
    return [...this.#nodes.items.values()].flatMap((node) => {
      const { name } = node.metadata;
      const address = addressOf(node);
      const agentId = this.#options.agentOf(name);
      if (address === undefined || agentId === undefined) return [];
      return { name, address, taskPorts: rangesIn(used.get(agentId) ?? "") };
    });
  }

  #servingNodes(service: Service): ReadonlySet<string> {
    const slices = [...this.#slices.items.values()].filter((slice) => isSliceOf(slice, service));
    const serving = slices
      .flatMap((each) => each.endpoints ?? [])
      .filter((each) => each.conditions?.serving !== false);
    return new Set(serving.flatMap(({ nodeName }) => nodeName ?? []));
  }

  async #applyPolicy({ allowed, own }: PortRules): Promise<void> {
    const publishable = publishablePorts(allowed, own);
    if (JSON.stringify(publishable) === this.#appliedPolicy) return;
    for (const manifest of portPolicy(publishable)) await this.#options.client.apply(manifest);
    this.#appliedPolicy = JSON.stringify(publishable);
  }

  /** A failure must not hold up the other Services. The next pass repeats the write. */
  async #report(service: Service, outcome: Outcome | undefined): Promise<void> {
    const { client, clock, logger } = this.#options;
    const { namespace, name, uid } = service.metadata;
    try {
      if (outcome === undefined || !hasOutcome(service, outcome)) {
        const path = `/api/v1/namespaces/${namespace}/services/${name}/status`;
        await client.patch(path, statusPatch(service, outcome, clock.wallMs()));
      }
      if (outcome === undefined || !this.#needsEvent(service, outcome)) return;
      await client.apply(eventOf("Service", service, outcome, clock.wallMs()));
      this.#postedAt.set(uid, clock.monotonicMs());
    } catch (error) {
      if (hasStatus(error, 404, 409)) return;
      logger.warn("kubernetes.load-balancer-not-updated", { namespace, name, error: errorMessage(error) });
    }
  }

  #needsEvent(service: Service, { type, message }: Outcome): boolean {
    const postedAt = this.#postedAt.get(service.metadata.uid) ?? Number.NEGATIVE_INFINITY;
    const isOld = this.#options.clock.monotonicMs() > postedAt + WARNING_REPEAT_MS;
    return conditionOf(service)?.message !== message || (type === "Warning" && isOld);
  }
}

/** Reads `30000-30999` and `[80-80, 31000-31002]`. */
function rangesIn(text: string): readonly PortRange[] {
  return [...text.matchAll(/(\d+)-(\d+)/g)].map(([, begin, end]) => ({
    begin: Number(begin),
    end: Number(end),
  }));
}
