// Complete masters on one virtual clock: the real log on virtual disks, and real Raft over an in-memory network.

import { asId, type MemberId, type Term } from "../../../src/kernel/ids.ts";
import { type Clock, silentLogger, type Timer } from "../../../src/kernel/ports.ts";
import { seededRandom } from "../../../src/kernel/random.ts";
import type { ArchiveOptions } from "../../../src/log/index.ts";
import { createMaster, type MasterOptions } from "../../../src/master/master.ts";
import type { EffectSink, Master, Outcome } from "../../../src/master/types.ts";
import type { Command } from "../../../src/state/commands.ts";
import type { Effect } from "../../../src/state/effects.ts";
import type { Policy } from "../../../src/state/policy.ts";
import { digest } from "../../../src/state/snapshot.ts";
import { SimDisk } from "../../../src/testkit/virtual/sim-disk.ts";
import { MemoryNetwork } from "../raft/support/memory-network.ts";
import { VirtualClock } from "../raft/support/virtual-clock.ts";
import { settings } from "../state/support/cluster.ts";

/** Records a master's calls to its effect sink. */
export class RecordingSink implements EffectSink {
  readonly effects: Effect[] = [];
  readonly leadershipEvents: string[] = [];

  deliver(effect: Effect): void {
    this.effects.push(effect);
  }

  onLeading(term: Term): void {
    this.leadershipEvents.push(`leading in ${term}`);
  }

  onNotLeading(leader: MemberId | null): void {
    this.leadershipEvents.push(`not leading: ${leader}`);
  }
}

/** The clock of a thread that can be blocked. Timers that fall due meanwhile run afterwards. */
class ThreadClock implements Clock {
  private readonly clock: Clock;
  private waiting: (() => void)[] | null = null;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  wallMs = () => this.clock.wallMs();
  monotonicMs = () => this.clock.monotonicMs();

  after(delayMs: number, action: () => void): Timer {
    let canceled = false;
    const run = (): void => {
      if (canceled) return;
      if (this.waiting === null) action();
      else this.waiting.push(run);
    };
    const timer = this.clock.after(delayMs, run);
    return {
      cancel() {
        canceled = true;
        timer.cancel();
      },
    };
  }

  block(): void {
    this.waiting = [];
  }

  unblock(): void {
    const { waiting } = this;
    this.waiting = null;
    for (const action of waiting ?? []) action();
  }
}

export interface Member {
  readonly id: MemberId;
  readonly disk: SimDisk;
  master: Master;
  sink: RecordingSink;
  fatal: string[];
  up: boolean;
  /** The main thread's clock. */
  thread: ThreadClock;
  /** Delays for the next messages to the Raft thread, as if the operating system had preempted their sender. */
  messageDelaysMs: number[];
  die(): void;
}

export class MasterCluster {
  readonly clock = new VirtualClock();
  readonly network = new MemoryNetwork(this.clock);
  readonly members: Member[] = [];
  /** Each member's configured allocation policy. */
  readonly policies: Map<string, () => Policy> = new Map();
  /** Logged warnings about settings: member, message and setting names. */
  readonly warnings: string[] = [];
  private readonly size: number;
  private readonly tuning: MasterOptions["tuning"];
  private readonly archive: Omit<ArchiveOptions, "clock"> | null;
  private boots = 0;

  constructor(
    size: number,
    tuning: MasterOptions["tuning"] = {},
    archive: Omit<ArchiveOptions, "clock"> | null = null,
  ) {
    this.size = size;
    this.tuning = tuning;
    this.archive = archive;
  }

  async start(): Promise<void> {
    for (let i = 1; i <= this.size; i++) {
      const disk = new SimDisk({ random: seededRandom(`disk ${i}`), clock: this.clock, faults: {} });
      this.members.push(await this.boot(asId(`m${i}`), disk));
    }
    for (const member of this.members) await this.within(member.master.start());
    await this.clock.until(() => this.leaderOrNone() !== undefined);
  }

  leader(): Member {
    const leader = this.leaderOrNone();
    if (leader === undefined) throw new Error("no leader");
    return leader;
  }

  /** True if another member is the leader. */
  isLedByOther(member: Member): boolean {
    return this.members.some((other) => other !== member && other.up && other.master.status().ready);
  }

  followers(): Member[] {
    return this.members.filter((member) => member.up && member !== this.leaderOrNone());
  }

  isolate(member: Member): void {
    for (const other of this.members) if (other !== member) this.network.cut(member.id, other.id);
  }

  submit(command: Command, member = this.leader()): Promise<Outcome> {
    return this.within(member.master.submit(command));
  }

  /** Waits until all running members have applied all committed entries. */
  async waitUntilApplied(): Promise<void> {
    await this.clock.until(() => {
      const statuses = this.members.filter(({ up }) => up).map(({ master }) => master.status());
      const last = Math.max(...statuses.map(({ lastIndex }) => lastIndex));
      return statuses.every(({ appliedIndex }) => appliedIndex === last);
    });
  }

  /** The state digest of each running member. */
  digests(): string[] {
    return this.members.filter(({ up }) => up).map(({ master }) => digest(master.state()));
  }

  kill(member: Member): void {
    member.up = false;
    member.die();
    member.disk.kill();
    this.network.killProcess(member.id);
  }

  async restart(member: Member): Promise<void> {
    Object.assign(member, await this.boot(member.id, member.disk));
    await this.within(member.master.start());
  }

  /** Awaits in virtual time. */
  async within<Value>(promise: Promise<Value>): Promise<Value> {
    let isSettled = false;
    const done = promise.finally(() => {
      isSettled = true;
    });
    done.catch(() => undefined);
    await this.clock.until(() => isSettled);
    return done;
  }

  private leaderOrNone(): Member | undefined {
    return this.members.find(({ up, master }) => up && master.status().ready);
  }

  private async boot(id: MemberId, disk: SimDisk): Promise<Member> {
    const { clock, die } = this.clock.ofProcess();
    const thread = new ThreadClock(clock);
    const messageDelaysMs: number[] = [];
    const raftClock: Clock = {
      wallMs: () => clock.wallMs(),
      monotonicMs: () => clock.monotonicMs(),
      after: (delayMs, action) => clock.after(delayMs || (messageDelaysMs.shift() ?? 0), action),
    };
    const fatal: string[] = [];
    const sink = new RecordingSink();
    const policy = this.policies.get(id);
    const master = await this.within(
      createMaster(
        {
          self: id,
          members: Array.from({ length: this.size }, (_, i) => ({
            id: asId(`m${i + 1}`),
            raftAddress: `m${i + 1}`,
            apiAddress: `m${i + 1}:5050`,
          })),
          clusterName: "test",
          settings,
          clock: thread,
          random: seededRandom(`${id} ${this.boots++}`),
          network: this.network.host(id),
          disk: disk.mount(),
          directory: "log",
          logger: {
            ...silentLogger,
            warn: (event, fields) => {
              if (fields?.settings !== undefined)
                this.warnings.push(`${id}: ${event}: ${String(fields.settings)}`);
            },
          },
          ...(policy === undefined ? {} : { policy }),
          onFatal: (reason, cause) => void fatal.push(`${cause}: ${reason}`),
          ...(this.tuning === undefined ? {} : { tuning: this.tuning }),
          ...(this.archive === null ? {} : { archive: { ...this.archive, clock } }),
        },
        raftClock,
      ),
    );
    master.attach(sink);
    return { id, disk, master, sink, fatal, up: true, thread, messageDelaysMs, die };
  }
}
