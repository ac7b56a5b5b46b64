// The agent's membership in the cluster network: receives the leader's frames, reports whether the agent can join, and
// keeps the kernel in step with the table. The host's network is not touched until the cluster has a container on the
// network, a virtual address or a fence, or encrypts the network.

import { once } from "node:events";
import type { FSWatcher } from "node:fs";
import { rm } from "node:fs/promises";
import { createServer, type Server } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type {
  AgentNetworkStatus,
  NetworkAppliedFrame,
  NetworkStatusFrame,
} from "../../contract/cluster-network.ts";
import { BRIDGE } from "../../contract/container-options/network-spec.ts";
import type { NetworkTableFrame, TableResponse } from "../../contract/network-table/frames.ts";
import type { NetworkInfo } from "../../contract/types.ts";
import { Semaphore } from "../../kernel/concurrency/semaphore.ts";
import type { TaskScope } from "../../kernel/namespaced-names.ts";
import { isAtLeast } from "../../kernel/network/encryption-stages.ts";
import type { Logger } from "../../kernel/ports.ts";
import { watchPath } from "../files/watch-path.ts";
import { readConfigurations } from "../networks/configurations.ts";
import { HostWatcher } from "../networks/host-watcher.ts";
import { RepairLoop } from "../networks/repair-loop.ts";
import type { ClusterNetworkLink } from "../ports.ts";
import { ContainerRules } from "./container-rules.ts";
import { DataPath } from "./data-path.ts";
import type { PreparedHost } from "./delegation.ts";
import { Encryption } from "./encryption.ts";
import { readGuard } from "./guard.ts";
import { hasTable } from "./inspection.ts";
import { Journal, type NetworkFrame } from "./journal.ts";
import { CNI_NETWORK, type Layout } from "./layout.ts";
import { HANDSHAKE_POLL_MS, REMOVAL_ATTEMPTS_MAX, REMOVAL_RETRY_MS, VXLAN_DEVICE } from "./limits.ts";
import { loadLocalMembers } from "./local-members.ts";
import { TableReceiver } from "./receiver.ts";
import {
  findMissingRequirement,
  findRouteCollision,
  findUnsupportedRule,
  firstLine,
} from "./requirements.ts";
import { NetworkTable } from "./table.ts";
import { isOwnedBy, readTunnel } from "./tunnel.ts";
import { startConnectionReports } from "./watching/connection-reports.ts";
import { Quarantine } from "./watching/quarantine.ts";
import { Watches } from "./watching/watches.ts";

export interface ClusterNetworkOptions {
  /** Absolute, under the work directory. */
  readonly dir: string;
  /** The directory of the containers' network records. */
  readonly networksDir: string;
  /** The agent's VXLAN endpoint. */
  readonly address: string;
  /** Why the agent's settings rule out the network, or null. */
  readonly disabled: string | null;
  readonly cniConfigurations: string;
  readonly cniPlugins: readonly string[];
  readonly logger: Logger;
}

/** An abstract socket belongs to a network namespace, as the device and the table do. */
const HOST_LOCK = "\0tepui-cluster-network";
const OTHER_AGENT = "another agent on this host has joined the cluster network";

export class ClusterNetwork implements ClusterNetworkLink {
  readonly table = new NetworkTable();
  readonly quarantine: Quarantine;
  readonly #options: ClusterNetworkOptions;
  readonly #journal: Journal;
  readonly #receiver = new TableReceiver(this.table, (frame) => this.#journal.apply(frame));
  readonly #watches = new Watches(this.table, () => void this.sync());
  /** Undefined until the cluster is large, and null if the host cannot report connections. */
  #connectionReports: HostWatcher | null | undefined;
  readonly #dataPath: DataPath;
  readonly #containerRules: ContainerRules;
  /** The latest update of those rules. It runs outside the lock, so that it delays no other container. */
  #containersUpdated: Promise<void> = Promise.resolve();
  readonly #encryption: Encryption;
  #handshakeTimer: NodeJS.Timeout | undefined;
  readonly #lock = new Semaphore(1);
  #nextSync: Promise<void> | null = null;
  /** Held once the host meets the requirements. */
  #hostLock: Server | null = null;
  #watcher: FSWatcher | undefined;
  #hostWatcher: HostWatcher | null = null;
  /** They run outside the lock, so that a launch does not delay the changes of the table. */
  readonly #linkRepairs = new RepairLoop(() => this.#repairLinks());
  /** The host has, or should have, the device and the rules. */
  #isInUse = false;
  #isClosed = false;
  #mtu = 0;
  #problem: string | null;
  #localNetworks: readonly string[] = [];
  #reported = "";
  /** Counts the connections to masters. */
  #connection = 0;
  /** Set once the current leader has shown that it accepts status frames. */
  #send: ((frame: NetworkStatusFrame) => void) | null = null;

  /** Restores the network of an earlier agent process, without the masters. */
  static async open(options: ClusterNetworkOptions): Promise<ClusterNetwork> {
    const network = new ClusterNetwork(options);
    await network.#journal.load();
    await loadLocalMembers(network.table, options.networksDir);
    await network.quarantine.load();
    await network.repair();
    return network;
  }

  private constructor(options: ClusterNetworkOptions) {
    this.#options = options;
    this.#problem = options.disabled;
    this.quarantine = new Quarantine(join(this.leasesDir, CNI_NETWORK), this.table);
    this.#journal = new Journal(options.dir, this.table);
    this.#encryption = new Encryption(options.dir, this.table);
    this.#dataPath = new DataPath(options.dir, this.table, options.logger);
    this.#containerRules = new ContainerRules(options.networksDir, this.table, options.logger);
  }

  register(): AgentNetworkStatus {
    this.#send = null;
    this.#connection++;
    this.#receiver.reset();
    this.#watches.reset();
    this.quarantine.setConnected(false);
    this.#reported = JSON.stringify(this.#status());
    return this.#status();
  }

  digest(): string {
    return this.#receiver.digest();
  }

  receive(
    frame: NetworkFrame | NetworkTableFrame,
    send: (frame: NetworkStatusFrame | NetworkAppliedFrame | TableResponse) => void,
  ): void {
    if (frame.kind === "network-config") {
      this.#send = send;
      this.#journal.apply(frame);
      this.quarantine.setConnected(true);
      if (frame.takesWatches === true) this.#watches.connect(send);
      void this.sync();
      return;
    }
    if (frame.kind === "network-table" && frame.step === "watched") this.#watches.confirm();
    const connection = this.#connection;
    const barriers = this.#receiver.receive(frame, send);
    if (this.#receiver.isBehind) return;
    this.quarantine.followTable();
    void this.sync().then(async () => {
      if (barriers.length > 0) await this.#containersUpdated;
      // Each connection restarts the numbers of its barriers.
      if (connection === this.#connection)
        for (const barrier of barriers) send({ kind: "network-applied", barrier });
    });
  }

  /** Whether the leader treats every network that the agent does not serve itself as a part of the cluster network. */
  get hasSubnet(): boolean {
    return this.#layout() !== null;
  }

  /** Sets the host up for a container. Rejects with a message for the framework. */
  async prepare(): Promise<PreparedHost> {
    await this.#lock.run(() => this.#sync(true));
    const layout = this.#layout();
    if (layout === null || this.#problem !== null) {
      const reason = this.#problem ?? "the masters have not assigned it a subnet";
      throw new Error(`the agent cannot join the cluster network: ${reason}`);
    }
    return { layout, mtu: this.#mtu, leasesDir: this.leasesDir };
  }

  /** Only one agent on a host can join, and it owns all of the cluster network's state there. */
  get ownsHost(): boolean {
    return this.#hostLock !== null && !this.#isClosed;
  }

  get leasesDir(): string {
    return join(this.#options.dir, "leases");
  }

  /** Resolves when the container's memberships are in effect. @param infos null removes the container */
  async setLocal(
    address: string,
    infos: readonly NetworkInfo[] | null,
    scope?: TaskScope,
    owner?: string,
  ): Promise<void> {
    this.table.setLocal(address, infos, scope, owner);
    const layout = this.#layout();
    await Promise.all([
      layout && this.#containerRules.update(layout, address),
      this.sync().then(() => this.#dataPath.flows.forgotten(address)),
    ]);
  }

  /** Resolves when the table's current content is in effect. Changes that arrive during a run share the next one. */
  sync(): Promise<void> {
    this.#nextSync ??= this.#lock.run(async () => {
      // Lets the assignment above, and the other frames of this tick, come first.
      await Promise.resolve();
      this.#nextSync = null;
      await this.#sync(false);
    });
    return this.#nextSync;
  }

  /** Undoes what others have changed on the host, and checks whether a problem has been fixed. */
  async repair(): Promise<void> {
    await this.#readLocalNetworks();
    await this.#lock.run(async () => {
      if (this.#options.disabled !== null || this.#isClosed) return;
      await this.#encryption.inspect();
      try {
        if (this.#hostLock === null) await this.#claimHost();
        else if (this.#isInUse) await this.#dataPath.verify();
        // A saved table, as after a reboot, is replaced or removed.
        this.#isInUse ||= await hasTable();
      } catch (error) {
        this.#setProblem(firstLine(error));
        return;
      }
      await this.#sync(false);
      await this.#readHandshakes();
    });
  }

  async leave(): Promise<void> {
    this.#isClosed = true;
    await this.#lock.run(async () => {
      // The kernel deletes a container's link some time after its network namespace.
      for (let i = 0; this.#isInUse && i < REMOVAL_ATTEMPTS_MAX && !(await this.#dataPath.remove()); i++)
        await sleep(REMOVAL_RETRY_MS);
      await rm(this.#options.dir, { recursive: true, force: true });
    });
    await this.close();
  }

  /** Leaves the host's network as it is. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#watcher?.close();
    this.#linkRepairs.close();
    clearTimeout(this.#handshakeTimer);
    await this.#lock.run(async () => {
      this.#hostWatcher?.close();
      this.#connectionReports?.close();
      this.#hostLock?.close();
    });
  }

  #layout(): Layout | null {
    const { config } = this.table;
    if (config?.subnet == null) return null;
    return { ...config, subnet: config.subnet, address: this.#options.address };
  }

  async #claimHost(): Promise<void> {
    const missing = (await findMissingRequirement(this.#options.cniPlugins)) ?? (await findUnsupportedRule());
    if (missing !== null) throw new Error(missing);
    const tunnel = await readTunnel();
    if (tunnel !== null && !isOwnedBy(tunnel, this.#options.dir))
      throw new Error(`${OTHER_AGENT}; if that agent is gone, run: ip link delete ${VXLAN_DEVICE}`);
    const server = createServer((socket) => socket.destroy()).unref();
    await once(server.listen(HOST_LOCK), "listening").catch(() => Promise.reject(new Error(OTHER_AGENT)));
    this.#hostLock = server;
    this.#isInUse = tunnel !== null || (await readGuard()).range !== undefined;
  }

  /** Never rejects: a failure becomes the agent's problem, and `repair` retries. */
  async #sync(isNeeded: boolean): Promise<void> {
    const { logger } = this.#options;
    if (this.#isClosed) return;
    this.#watches.update();
    if (this.#hostLock !== null) {
      // The file comes first, so that a restarted agent never reverts the kernel to an older state.
      await this.#journal
        .flush()
        .catch((error: unknown) => logger.warn("cluster-network.not-saved", { error }));
      await this.#encryption.rotate();
      // Frames keep arriving, and the agent must confirm only what it has applied.
      const layout = this.#layout();
      const problem = await this.#updateHost(layout, isNeeded).then(() => null, firstLine);
      if (layout !== null) await this.#encryption.confirm(layout);
      this.#setProblem(problem);
      this.#pollHandshakes();
    }
    this.#report();
  }

  async #repairLinks(): Promise<void> {
    const layout = this.#layout();
    // The full repair reports a failure as the agent's problem.
    if (layout !== null && this.ownsHost) await this.#dataPath.repairLinks(layout).catch(() => this.repair());
  }

  async #readHandshakes(): Promise<void> {
    const layout = this.#layout();
    if (layout === null || !this.ownsHost) return;
    await this.#encryption.readHandshakes(layout);
    this.#report();
    this.#pollHandshakes();
  }

  /** WireGuard sends no notifications. */
  #pollHandshakes(): void {
    if (this.#handshakeTimer !== undefined || this.#encryption.report().unreached.length === 0) return;
    this.#handshakeTimer = setTimeout(() => {
      this.#handshakeTimer = undefined;
      void this.#lock.run(() => this.#readHandshakes());
    }, HANDSHAKE_POLL_MS).unref();
  }

  async #updateHost(layout: Layout | null, isNeeded: boolean): Promise<void> {
    const { config, members, localMembers, virtualAddresses, fences } = this.table;
    if (layout === null && this.#isInUse && localMembers.size === 0)
      this.#isInUse = !(await this.#dataPath.remove());
    // A route that is added later does not take the network away from running containers.
    const collision = config === null || this.#isInUse ? null : await findRouteCollision(config);
    if (collision !== null) throw new Error(collision);
    if (layout === null) return;
    this.#isInUse ||=
      isNeeded ||
      isAtLeast(layout.encryption, "accepting") ||
      members.size + localMembers.size + virtualAddresses.size + fences.size > 0;
    if (!this.#isInUse) return;
    this.#hostWatcher ??= new HostWatcher(
      this.#dataPath.monitors(() => this.#linkRepairs.request()),
      () => this.repair(),
    );
    if (this.table.isLarge && this.#connectionReports === undefined) {
      this.#connectionReports = await startConnectionReports(layout, this.#watches);
      if (this.#connectionReports !== null) this.#dataPath.enableReports();
    }
    this.#containersUpdated = this.#containerRules.updateAll(layout);
    this.#mtu = await this.#dataPath.sync(layout, this.#encryption.key);
  }

  async #readLocalNetworks(): Promise<void> {
    const dir = this.#options.cniConfigurations;
    // If the directory does not exist yet, `repair` reads it periodically.
    if (!this.#isClosed) this.#watcher ??= watchPath(dir, () => void this.#readLocalNetworks());
    const configured = await readConfigurations(dir).catch(() => null);
    this.#localNetworks = [...new Set([BRIDGE, ...(configured?.networks.keys() ?? [])])];
    this.#report();
  }

  #setProblem(problem: string | null): void {
    if (problem !== null && problem !== this.#problem)
      this.#options.logger.warn("cluster-network.unavailable", { problem });
    this.#problem = problem;
    this.#report();
  }

  #status(): AgentNetworkStatus {
    const problem = this.#problem;
    const address = problem === null ? this.#options.address : null;
    const encryption = this.#options.disabled === null && { encryption: this.#encryption.report() };
    return { problem, address, localNetworks: this.#localNetworks, ...encryption };
  }

  #report(): void {
    const status = this.#status();
    if (this.#send === null || JSON.stringify(status) === this.#reported) return;
    this.#reported = JSON.stringify(status);
    this.#send({ kind: "network-status", status });
  }
}
