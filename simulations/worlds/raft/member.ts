// A machine that runs one Raft member: the production driver, log and storage on a virtual disk, network and clock,
// with a register state machine.
import { asId, asIndex, type LogIndex, type MemberId } from "../../../src/kernel/ids.ts";
import type { Clock, Random } from "../../../src/kernel/ports.ts";
import { openLog } from "../../../src/log/index.ts";
import { LogStorage } from "../../../src/master/storage/log-storage.ts";
import { createRaftNode, isInternalEntry, type RaftNode, type RoleStatus } from "../../../src/raft/index.ts";
import { Machine, type MachineEnvironment } from "../../../src/testkit/machines/machine.ts";
import type { Incarnation } from "../../../src/testkit/virtual/event-loop.ts";
import type { RaftLog } from "../../checkers/raft/log.ts";
import type { RaftWorldOptions } from "./options.ts";
import { RegisterMachine } from "./register-machine.ts";
import { type StorageWatcher, watchedStorage } from "./watched-storage.ts";

const RAFT_PORT = 5070;

export interface MemberDependencies extends MachineEnvironment {
  readonly options: RaftWorldOptions;
  readonly log: RaftLog;
  /** Runs a check. An exception fails the run. */
  guard(action: () => void): void;
  /** Called when a member wins an election. */
  onElected(machine: MemberMachine): void;
}

interface Process {
  readonly life: Incarnation;
  readonly registers: RegisterMachine;
  readonly node: RaftNode;
}

export class MemberMachine extends Machine<MemberDependencies> {
  readonly id: MemberId = asId<MemberId>(this.name);
  process: Process | null = null;

  get isInitialMember(): boolean {
    const { members } = this.world.options;
    return initialMembers({ members }).some(({ id }) => id === this.id);
  }

  saveSnapshot(): void {
    const { process } = this;
    if (process === null || process.registers.index === 0) return;
    const { life, registers, node } = process;
    const chunks = [...registers.snapshot(this.world.options.snapshotPadBytes)];
    node
      .saveSnapshot(asIndex(registers.index), chunks)
      .catch((error: unknown) => this.exited(life, String(error)));
  }

  protected run(life: Incarnation, clock: Clock, random: Random): void {
    this.#boot(life, clock, random).catch((error: unknown) => this.exited(life, String(error)));
  }

  protected async close(): Promise<void> {
    await this.process?.node.stop();
  }

  protected releaseProcess(): void {
    this.process = null;
  }

  async #boot(life: Incarnation, clock: Clock, random: Random): Promise<void> {
    const { options, network } = this.world;
    const logger = this.logger();
    const opened = await openLog({
      disk: this.disk.mount(),
      directory: "log",
      limits: options.log,
      logger,
    });
    const storage = await LogStorage.open(opened);
    const { recovered } = storage;
    const registers = this.#registers();
    const node = createRaftNode({
      self: this.id,
      members: this.isInitialMember ? initialMembers(options) : [],
      address: addressOf(this.name),
      clusterName: "simulated",
      recovered,
      clock,
      random,
      network: network.port(this.name, life),
      storage: watchedStorage(storage, recovered, this.#storageWatcher()),
      stateMachine: registers,
      logger,
      tuning: options.raft,
      onFatal: (reason) => this.exited(life, reason),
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
        if (role === "leader" && !ready) this.world.onElected(this);
      },
    };
    return new RegisterMachine(observer, isInternalEntry);
  }
}

export function nameOf(i: number): string {
  return `m${i + 1}`;
}

/** Returns the Raft address of the named member. */
export function addressOf(name: string): string {
  return `${name}:${RAFT_PORT}`;
}

function initialMembers({ members }: Pick<RaftWorldOptions, "members">) {
  return Array.from({ length: members }, (_, i) => ({
    id: asId<MemberId>(nameOf(i)),
    address: addressOf(nameOf(i)),
  }));
}
