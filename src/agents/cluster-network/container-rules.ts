// Keeps the rules and static addresses inside containers' network namespaces in step with the agent's table. Members of
// only a default network have none, which spares their packets a second connection tracking.
import { join } from "node:path";
import { isDefaultNetwork } from "../../contract/cluster-network.ts";
import { Semaphore } from "../../kernel/concurrency/semaphore.ts";
import type { Logger } from "../../kernel/ports.ts";
import { NETWORK_CHANGES_IN_FLIGHT_MAX } from "../networks/limits.ts";
import { NFT_FROM_INPUT, runOrThrow } from "../networks/programs.ts";
import { type ContainerRuleset, containerRuleset, DOCKER_DNS } from "./container-ruleset.ts";
import { contains, type Layout } from "./layout.ts";
import type { NetworkTable } from "./table.ts";

interface Container {
  readonly owner: string;
  /** Null after an agent restart too, so the commands are idempotent. */
  applied: ContainerRuleset | null;
  /** The latest update. */
  last: Promise<void>;
  hasWarned: boolean;
}

export class ContainerRules {
  readonly #networksDir: string;
  readonly #table: NetworkTable;
  readonly #logger: Logger;
  /** By address. */
  readonly #containers = new Map<string, Container>();
  readonly #slots = new Semaphore(NETWORK_CHANGES_IN_FLIGHT_MAX);

  constructor(networksDir: string, table: NetworkTable, logger: Logger) {
    this.#networksDir = networksDir;
    this.#table = table;
    this.#logger = logger;
  }

  /** Never rejects: the next call retries. */
  async updateAll(layout: Layout): Promise<void> {
    const { localMembers } = this.#table;
    for (const address of this.#containers.keys())
      if (!localMembers.has(address)) this.#containers.delete(address);
    await Promise.allSettled([...localMembers.keys()].map((address) => this.update(layout, address)));
  }

  /** Rejects if the container lacks its static addresses. */
  update(layout: Layout, address: string): Promise<void> {
    const { owner } = this.#table.localMembers.get(address) ?? {};
    if (owner === undefined || !contains(layout.subnet, address)) return Promise.resolve();
    const known = this.#containers.get(address);
    if (known?.owner !== owner && this.#table.networksOf(address).every(({ name }) => isDefaultNetwork(name)))
      return Promise.resolve();
    const container =
      known?.owner === owner ? known : { owner, applied: null, last: Promise.resolve(), hasWarned: false };
    this.#containers.set(address, container);
    const apply = () => this.#apply(layout, address, container);
    container.last = container.last.then(apply, apply);
    return container.last;
  }

  async #apply(layout: Layout, address: string, container: Container): Promise<void> {
    const { owner, applied } = container;
    if (this.#table.localMembers.get(address)?.owner !== owner) return;
    const wanted = containerRuleset(this.#table, layout, address);
    if (wanted.script === applied?.script) return;
    const enter = ["nsenter", `--net=${join(this.#networksDir, owner, "namespace")}`];
    const commands = commandsOf(address, applied, wanted).join("\n");
    try {
      await this.#slots.run(() => runOrThrow([...enter, "sh", "-ec", commands], {}, wanted.script));
      container.applied = wanted;
    } catch (error) {
      if (!container.hasWarned && this.#table.localMembers.get(address)?.owner === owner)
        this.#logger.warn("cluster-network.container-rules-failed", { owner, error });
      container.hasWarned = true;
      if (wanted.own.length > 0) throw error;
    }
  }
}

function commandsOf(
  address: string,
  applied: ContainerRuleset | null,
  wanted: ContainerRuleset,
): readonly string[] {
  const { own = [], peers = [] } = applied ?? {};
  const moved = [...peers].filter(([from, to]) => wanted.peers.get(from) !== to);
  return [
    NFT_FROM_INPUT,
    // With a loopback address as its source, a query could not leave the namespace.
    ...(applied === null ? [`ip route replace local ${DOCKER_DNS} dev lo table local src ${address}`] : []),
    ...own
      .filter((each) => !wanted.own.includes(each))
      .map((each) => `ip address delete ${each} dev eth0 || true`),
    // With this scope, programs find the address first, and the kernel chooses it only for its own subnet.
    ...wanted.own
      .filter((each) => !own.includes(each))
      .map((each) => `ip address replace ${each} dev eth0 scope link`),
    // A UDP flow would keep its binding to the old container. The exit code is 1 if no flow matches.
    ...moved.map(([, to]) => `conntrack --delete --proto udp --reply-src ${to} >/dev/null 2>&1 || true`),
  ];
}
