// A machine that runs one Raft member: the production driver, log and storage on a virtual disk, network and clock,
// with a register state machine.
import { asId, asIndex, type LogIndex, type MemberId } from "../../src/kernel/ids.ts";
import type { Clock, Random } from "../../src/kernel/ports.ts";
import { openLog } from "../../src/log/index.ts";
import { LogStorage } from "../../src/master/log-storage.ts";
import { createRaftNode, isOwn, type RaftNode, type RoleStatus } from "../../src/raft/index.ts";
import { Machine, type Surroundings } from "../../src/simulation/machines/machine.ts";
import type { Life } from "../../src/simulation/virtual/event-loop.ts";
import type { RaftLog } from "../checkers/raft-log.ts";
import type { RaftWorldOptions } from "./options.ts";
import { RegisterMachine } from "./register-machine.ts";
import { type StorageWatcher, watchedStorage } from "./watched-storage.ts";

const RAFT_PORT = 5070;

export interface MemberParts extends Surroundings {
  readonly options: RaftWorldOptions;
  readonly log: RaftLog;
  /** Runs a check. An exception fails the run. */
  guard(action: () => void): void;
  /** Called when a member wins an election. */
  leads(machine: MemberMachine): void;
}

interface Process {
  readonly life: Life;
  readonly registers: RegisterMachine;
  readonly node: RaftNode;
}

export class MemberMachine extends Machine<MemberParts> {
  readonly id: MemberId = asId<MemberId>(this.name);
  process: Process | null = null;

  get isFounder(): boolean {
    const { members } = this.world.options;
    return foundersOf({ members }).some(({ id }) => id === this.id);
  }

  saveSnapshot(): void {
    const { process } = this;
    if (process === null || process.registers.index === 0) return;
    const { life, registers, node } = process;
    const pieces = [...registers.snapshot(this.world.options.snapshotPadBytes)];
    node
      .saveSnapshot(asIndex(registers.index), pieces)
      .catch((error: unknown) => this.ended(life, String(error)));
  }

  protected run(life: Life, clock: Clock, random: Random): void {
    this.#boot(life, clock, random).catch((error: unknown) => this.ended(life, String(error)));
  }

  protected async close(): Promise<void> {
    await this.process?.node.stop();
  }

  protected forget(): void {
    this.process = null;
  }

  async #boot(life: Life, clock: Clock, random: Random): Promise<void> {
    const { options, network } = this.world;
    const tracer = this.tracer();
    const opened = await openLog({
      disk: this.disk.mount(),
      directory: "log",
      limits: options.log,
      tracer,
    });
    const storage = await LogStorage.open(opened);
    const { recovered } = storage;
    const registers = this.#registers();
    const node = createRaftNode({
      self: this.id,
      members: this.isFounder ? foundersOf(options) : [],
      address: addressOf(this.name),
      clusterName: "simulated",
      recovered,
      clock,
      random,
      network: network.port(this.name, life),
      storage: watchedStorage(storage, recovered, this.#storageWatcher()),
      stateMachine: registers,
      tracer,
      tuning: options.raft,
      onFatal: (reason) => this.ended(life, reason),
    });
    this.process = { life, registers, node };
    await node.start();
  }

  #storageWatcher(): StorageWatcher {
    const { log, guard } = this.world;
    return {
      written: (entries, termBefore) => guard(() => log.written(this.name, entries, termBefore)),
      durable: (entries) => log.quorum.durable(this.name, entries),
      covered: (index) => log.quorum.covered(this.name, index),
    };
  }

  #registers(): RegisterMachine {
    const { log, guard, options } = this.world;
    const reached = (index: LogIndex, digest: number): void =>
      guard(() => log.reached(this.name, index, digest));
    const observer = {
      applied: (index: LogIndex, digest: number) => {
        reached(index, digest);
        if (index % options.snapshotEvery === 0) this.saveSnapshot();
      },
      restored: reached,
      roleChanged: ({ role, ready }: RoleStatus) => {
        if (role === "leader" && !ready) this.world.leads(this);
      },
    };
    return new RegisterMachine(observer, isOwn);
  }
}

export function nameOf(i: number): string {
  return `m${i + 1}`;
}

/** Returns the Raft address of the named member. */
export function addressOf(name: string): string {
  return `${name}:${RAFT_PORT}`;
}

function foundersOf({ members }: Pick<RaftWorldOptions, "members">) {
  return Array.from({ length: members }, (_, i) => ({
    id: asId<MemberId>(nameOf(i)),
    address: addressOf(nameOf(i)),
  }));
}
