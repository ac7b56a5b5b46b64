// Complete nodes on an in-memory network and disks, with a virtual clock. The state machine is a list of strings.
import { asIndex, asTerm, type LogIndex, type MemberId } from "../../../../src/kernel/ids.ts";
import { type Logger, silentLogger } from "../../../../src/kernel/ports.ts";
import { seededRandom } from "../../../../src/kernel/random.ts";
import {
  createRaftNode,
  type Entry,
  isInternalEntry,
  type RaftNode,
  type RaftNodeOptions,
  type RaftTuning,
  type Recovered,
  type RoleStatus,
  type SnapshotMeta,
  type StateMachine,
} from "../../../../src/raft/index.ts";
import { bytes, memberId, text } from "./core-cluster.ts";
import { MemoryNetwork } from "./memory-network.ts";
import { MemoryStorage } from "./memory-storage.ts";
import { VirtualClock } from "./virtual-clock.ts";

export class TextMachine implements StateMachine {
  texts: string[] = [];
  indexes: number[] = [];
  roles: RoleStatus[] = [];
  restores: number[] = [];

  applyCommitted(entries: readonly Entry[]): void {
    for (const entry of entries) {
      this.indexes.push(entry.index);
      if (!isInternalEntry(entry)) this.texts.push(text(entry.payload));
    }
  }

  async restore(meta: SnapshotMeta, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const parts: Uint8Array[] = [];
    for await (const chunk of chunks) parts.push(chunk);
    this.texts = JSON.parse(text(Buffer.concat(parts))) as string[];
    this.restores.push(meta.index);
    this.indexes = [];
  }

  onRoleChange(status: RoleStatus): void {
    this.roles.push(status);
  }

  image(): Uint8Array {
    return bytes(JSON.stringify(this.texts));
  }
}

export interface Host {
  readonly id: MemberId;
  readonly storage: MemoryStorage;
  node: RaftNode;
  machine: TextMachine;
  fatal: string | null;
  up: boolean;
  /** Stops its timers. */
  die(): void;
}

export class NodeCluster {
  readonly clock: VirtualClock = new VirtualClock();
  readonly network: MemoryNetwork = new MemoryNetwork(this.clock);
  readonly hosts: Host[] = [];
  readonly warnings: { event: string; fields: Readonly<Record<string, unknown>> | undefined }[] = [];
  /** The format of members started from now on. */
  format: number | undefined = undefined;
  readonly errors: { event: string; fields: Readonly<Record<string, unknown>> | undefined }[] = [];
  private readonly ids: readonly MemberId[];
  private readonly tuning: Partial<RaftTuning>;
  private boots = 0;
  private readonly seed: number;

  constructor(size: number, options: { seed?: number; tuning?: Partial<RaftTuning> } = {}) {
    this.ids = Array.from({ length: size }, (_, i) => memberId(i + 1));
    this.tuning = options.tuning ?? {};
    this.seed = options.seed ?? 1;
    for (const id of this.ids) {
      const storage = new MemoryStorage(this.clock);
      this.hosts.push(this.boot(id, storage, emptyRecovered()));
    }
  }

  async start(): Promise<void> {
    for (const host of this.hosts) this.launch(host);
    await this.clock.until(() => this.readyLeader() !== undefined);
  }

  host(number: number): Host {
    const host = this.hosts[number - 1];
    if (host === undefined) throw new Error(`no host ${number}`);
    return host;
  }

  readyLeader(): Host | undefined {
    return this.hosts.find(({ up, node }) => up && node.status().ready);
  }

  leader(): Host {
    const leader = this.readyLeader();
    if (leader === undefined) throw new Error("no leader");
    return leader;
  }

  followers(): Host[] {
    const leader = this.leader();
    return this.hosts.filter((host) => host !== leader && host.up);
  }

  propose(...texts: string[]): LogIndex {
    let index = asIndex(0);
    for (const payload of texts) {
      const result = this.leader().node.propose(bytes(payload));
      if (!result.ok) throw new Error(result.reason);
      index = result.index;
    }
    return index;
  }

  /** A member with an empty disk that waits to be added. */
  join(number: number): Host {
    const id = memberId(number);
    const host = this.boot(id, new MemoryStorage(this.clock), emptyRecovered());
    this.hosts.push(host);
    this.launch(host);
    return host;
  }

  /** Cuts the host's power without notifying its peers. */
  losePower(host: Host): void {
    host.up = false;
    host.storage.crash();
    this.network.powerOff(host.id);
    host.die();
  }

  /** Like SIGKILL, without a graceful shutdown. */
  kill(host: Host): void {
    host.up = false;
    host.storage.crash();
    this.network.killProcess(host.id);
    host.die();
  }

  restart(host: Host): void {
    const fresh = this.boot(host.id, host.storage, host.storage.crash());
    Object.assign(host, fresh);
    this.launch(host);
  }

  /** Restarts the member with an empty disk, under the same name and options. */
  wipe(host: Host): void {
    if (host.up) this.kill(host);
    Object.assign(host, this.boot(host.id, new MemoryStorage(this.clock), emptyRecovered()));
    this.launch(host);
  }

  isolate(host: Host): void {
    for (const other of this.hosts) if (other !== host) this.network.cut(host.id, other.id);
  }

  private launch(host: Host): void {
    host.node.start().catch((error: unknown) => {
      host.fatal = String(error);
    });
  }

  private boot(id: MemberId, storage: MemoryStorage, recovered: Recovered): Host {
    const machine = new TextMachine();
    const process = this.clock.ofProcess();
    let isAlive = true;
    const die = (): void => {
      isAlive = false;
      process.die();
    };
    const options: RaftNodeOptions = {
      self: id,
      members: this.ids.includes(id) ? this.ids.map((member) => ({ id: member, address: member })) : [],
      address: id,
      clusterName: "test",
      ...(this.format === undefined ? {} : { format: this.format }),
      recovered,
      clock: process.clock,
      random: seededRandom(`${this.seed} ${id} ${this.boots++}`),
      network: this.network.host(id, () => isAlive),
      storage,
      stateMachine: machine,
      logger: this.logger(),
      tuning: this.tuning,
      onFatal: (reason) => {
        host.fatal = reason;
        host.up = false;
      },
    };
    const node = createRaftNode(options);
    const host: Host = { id, storage, machine, fatal: null, up: true, node, die };
    return host;
  }

  private logger(): Logger {
    return {
      ...silentLogger,
      warn: (event, fields) => this.warnings.push({ event, fields }),
      error: (event, fields) => this.errors.push({ event, fields }),
    };
  }
}

function emptyRecovered(): Recovered {
  return {
    hardState: { term: asTerm(0), votedFor: null, healing: false },
    snapshot: undefined,
    entries: [],
  };
}
