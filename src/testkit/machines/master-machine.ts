// A machine that runs a master with its log on the simulated disk.
import type { Api } from "../../api/types.ts";
import { asId, type MemberId } from "../../kernel/ids.ts";
import type { Clock, Connection, Logger, Network, Random } from "../../kernel/ports.ts";
import { readHardStateFile } from "../../log/index.ts";
import { createMaster, type MasterMember, type MasterOptions } from "../../master/master.ts";
import type { Incarnation } from "../virtual/event-loop.ts";
import { IDENTITY_COMPRESSOR } from "../virtual/identity-compressor.ts";
import { SimClock } from "../virtual/sim-clock.ts";
import type { Interceptor } from "./http-frames.ts";
import { type ClusterOptions, Machine, type MasterListeners } from "./machine.ts";
import { acceptClient, createSimulatedApi } from "./master-api.ts";
import { AGENT_PORT, httpAddressOf, RAFT_PORT } from "./ports.ts";
import { momentOf } from "./request-moments.ts";

export const LOG_DIRECTORY = "log";

/** Log events that mark a role change: the Raft role, and readiness to accept commands. */
const ROLE_EVENTS: ReadonlySet<string> = new Set(["raft.role", "leading"]);

type ListenerDeps = Parameters<MasterListeners["open"]>[1];

/** @param listeners supplies the real API addresses, if the masters are exposed */
export function membersOf(
  options: Pick<ClusterOptions, "masters">,
  listeners?: Pick<MasterListeners, "address">,
): readonly MasterMember[] {
  return Array.from({ length: options.masters }, (_, i) => {
    const name = `m${i + 1}`;
    return {
      id: asId<MemberId>(name),
      raftAddress: `${name}:${RAFT_PORT}`,
      apiAddress: listeners?.address(name) ?? `${name}:${AGENT_PORT}`,
    };
  });
}

export class MasterMachine extends Machine {
  master: Awaited<ReturnType<typeof createMaster>> | null = null;
  /** The thread that runs the state machine and the API. The main thread runs Raft and the log. */
  #stateThread: Incarnation | null = null;
  /** The role may have changed since the checkers last ran. */
  roleChanged = false;
  /** The master was restarted with an empty disk and waits for an operator to add it to the cluster. */
  joining = false;
  /**
   * The data loss on this disk. The fault model allows data loss on only a minority at a time.
   * - suspected: a sector is corrupt and the log has not been opened since.
   * - healing: log repair from the other members is in progress.
   * - amnesia: the disk is empty, and recovery needs all other members. Initial members start in this state.
   * - rolled-back: the disk was restored from an image and the master has not caught up yet.
   */
  damage: "none" | "suspected" | "healing" | "amnesia" | "rolled-back" = "amnesia";

  #foundDamage = false;
  /** An API with a real port, which the end of the process must close. */
  #exposedApi: Api | undefined;

  /** Cuts the power and corrupts one sector of a file, or wipes the disk. */
  loseData(loss: "sector" | "all"): void {
    this.losePower();
    if (loss === "all") this.disk.wipe();
    const where = loss === "all" ? "everything" : this.disk.corruptSector();
    this.world.trace.line(this.name, `lost ${where}`);
    this.hadDiskFailure = true;
    if (where !== null) this.damage = loss === "all" ? "amnesia" : "suspected";
  }

  override kill(): void {
    super.kill();
    void this.#checkRepairDurable();
  }

  override losePower(): void {
    super.losePower();
    void this.#checkRepairDurable();
  }

  /** Blocks the state machine thread for `ms`. Raft and the log keep running. */
  blockStateThread(ms: number): void {
    const stateThread = this.#stateThread;
    if (this.life === null || stateThread === null) return;
    const { loop, trace } = this.world;
    trace.line(this.name, `busy for ${ms} ms`);
    stateThread.pausedUntil = Math.max(stateThread.pausedUntil ?? 0, loop.now + ms * 1_000);
  }

  /** Replaces the machine with an empty one of the same name. */
  replace(): void {
    this.losePower();
    this.disk.wipe();
    this.joining = true;
    this.hadDiskFailure = true;
    this.damage = "none";
    this.world.trace.line(this.name, "replaced");
    this.start();
  }

  protected run(life: Incarnation, clock: Clock, random: Random): void {
    this.#boot(life, clock, random).catch((error: unknown) => this.exited(life, String(error)));
  }

  protected async close(): Promise<void> {
    await this.master?.stop();
  }

  protected releaseProcess(): void {
    this.master = null;
    void this.#exposedApi?.close();
    this.#exposedApi = undefined;
  }

  async #boot(life: Incarnation, clock: Clock, random: Random): Promise<void> {
    const { options, network } = this.world;
    const logger = this.#observe(this.logger());
    const stateThread = this.thread();
    this.#stateThread = stateThread;
    const stateClock = new SimClock({
      loop: this.world.loop,
      life: stateThread,
      oscillator: this.oscillator,
      random,
    });
    const port = network.port(this.name, stateThread);
    const members = membersOf(options, this.world.listeners);
    // Assume the worst: if opening the log is interrupted, it is unknown whether the corruption was detected.
    const isSuspected = this.damage === "suspected";
    if (isSuspected) this.damage = "healing";
    this.#foundDamage = false;
    const masterOptions: MasterOptions = {
      self: asId<MemberId>(this.name),
      members: this.joining ? members.filter(({ id }) => id === this.name) : members,
      joining: this.joining,
      clusterName: "simulated",
      settings: options.settings,
      policy: () => options.policy,
      clock: stateClock,
      random,
      network: network.port(this.name, life),
      disk: this.disk.mount(),
      directory: LOG_DIRECTORY,
      ...(options.archive === null
        ? {}
        : { archive: { ...options.archive, clock, compressor: IDENTITY_COMPRESSOR } }),
      logger,
      onFatal: (reason) => this.exited(life, reason),
      tuning: {
        raft: options.raft,
        log: options.log,
        snapshotIntervalEntries: options.snapshotIntervalEntries,
        onPassSkipped: (...skipped) => this.world.onPassSkipped?.(...skipped),
      },
    };
    const master = await createMaster(masterOptions, clock);
    const deps = { master, clock: stateClock, random, logger };
    await this.#serve(deps, port, life);
    if (isSuspected && !this.#foundDamage && !(await this.#isRepairing())) this.damage = "none";
    this.master = master;
    await master.start();
  }

  async #serve(deps: ListenerDeps, port: Network, life: Incarnation): Promise<void> {
    const { listeners, backups } = this.world;
    const exposed = await listeners?.open(this.name, deps);
    if (!life.alive) {
      await exposed?.close();
      return;
    }
    this.#exposedApi = exposed;
    const api =
      exposed ??
      createSimulatedApi(this.name, deps, backups && ((context) => backups.forMaster(this, context)));
    const address = `${this.name}:${AGENT_PORT}`;
    deps.master.attach(api);
    await port.listen(address, (connection) => api.acceptAgent(connection));
    await port.listen(httpAddressOf(address), (connection) =>
      acceptClient(api, deps.master, connection, this.#interceptor(deps, connection)),
    );
  }

  #interceptor({ master }: ListenerDeps, connection: Connection): Interceptor {
    const { moments, network } = this.world;
    const life = this.#stateThread;
    return (request) => {
      if (!moments?.isWatched || life === null || !master.status().ready) return undefined;
      const found = momentOf(request, master.state());
      const participants = { master: this.name, client: network.peerOf(connection) };
      return found && ((side, proceed) => moments.reach({ ...found, ...participants, side }, life, proceed));
    };
  }

  #reachElection(side: "before" | "after"): void {
    if (this.life !== null)
      this.world.moments?.reach({ side, moment: "election", master: this.name }, this.life);
  }

  /** The process may have died after it reported the log as repaired but before that was durable. */
  async #checkRepairDurable(): Promise<void> {
    const { newest } = await readHardStateFile(this.disk.inspect(), LOG_DIRECTORY);
    if (this.damage === "none" && newest?.hardState.healing === true) this.damage = "healing";
  }

  /** The corrupt hard state slot may have been the one that recorded the end of an earlier repair. */
  async #isRepairing(): Promise<boolean> {
    const { newest } = await readHardStateFile(this.disk.mount(), LOG_DIRECTORY);
    return newest?.hardState.healing === true;
  }

  #observe(logger: Logger): Logger {
    return {
      ...logger,
      info: (event, fields) => {
        if (ROLE_EVENTS.has(event)) this.roleChanged = true;
        if (event === "raft.log-repaired" || fields?.role === "leader") this.damage = "none";
        if (event === "raft.role" && fields?.role === "candidate") this.#reachElection("before");
        if (event === "leading") this.#reachElection("after");
        logger.info(event, fields);
      },
      error: (event, fields) => {
        if (event === "log.damageCut") this.#foundDamage = true;
        logger.error(event, fields);
      },
    };
  }
}
