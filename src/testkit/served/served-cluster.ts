// A simulated cluster whose masters listen on real local ports, for frameworks in any language. Virtual time follows
// real time, multiplied by a speed factor.

import { setTimeout as sleep } from "node:timers/promises";
import { createApi } from "../../api/index.ts";
import type { UiFiles } from "../../api/types.ts";
import { createPeerGuard, type PeerGuard } from "../../http/local-users/guard.ts";
import { formatAddress } from "../../kernel/address.ts";
import { randomSeed } from "../attempt.ts";
import { bootstrap, worldOptions } from "../bootstrap.ts";
import { applyFile } from "../built-ins/apply.ts";
import type { ApplyOptions, ApplyResult } from "../built-ins/types.ts";
import { type PlannedFault, planFaults } from "../faults/plan.ts";
import { FaultSchedule } from "../faults/schedule.ts";
import type { Fork } from "../fork/fork.ts";
import type { MasterListeners } from "../machines/machine.ts";
import { PLAINTEXT } from "../machines/master-api.ts";
import { AGENT_PORT, httpAddressOf } from "../machines/ports.ts";
import { findingsOf } from "../report/findings.ts";
import type { SimulationFindings } from "../report/types.ts";
import type { Fault, SimulationOptions } from "../types.ts";
import { ClusterWorld } from "../world.ts";
import { openHistory } from "./history.ts";

export interface ServedOptions
  extends Pick<SimulationOptions, "masters" | "agents" | "seed" | "tasks" | "namespaces"> {
  /** Whether the services and the jobs run. */
  readonly services: boolean;
  /** Replaces `agents`. */
  readonly fork?: Fork | undefined;
  /** Port of the first master. The others use the following ports. */
  readonly port: number;
  /** Ratio of virtual to real time. The simulation runs slower if the host cannot keep up. */
  readonly speed: number;
  readonly version: string;
  readonly ui?: UiFiles;
  /** See `--insecure-api`. */
  readonly insecureApi?: boolean;
  /** Called when a fault starts and when it ends. */
  readonly onFault: (message: string) => void;
  /** Called with uncaught errors. */
  readonly onError: (error: unknown) => void;
}

const HOST = "127.0.0.1";
/** Real time between two advances of virtual time. */
const SLICE_MS = 5;
/** The simulation does not catch up on more real time than this. */
const CATCH_UP_MS_MAX = 200;
/** The run length used to plan a fault that has no explicit duration. */
const FAULT_WINDOW_MS = 600_000;

export class ServedCluster {
  readonly seed: string;
  /** `host:port` of each master. */
  readonly addresses: readonly string[];
  readonly #world: ClusterWorld;
  readonly #options: ServedOptions;
  readonly #schedule: FaultSchedule;
  readonly #speed: number;
  readonly #onFault: ServedOptions["onFault"];
  #isClosed = false;
  /** Set if a master failed to listen. */
  #listenError: Error | undefined;
  #faults = 0;
  #running: Promise<void> = Promise.resolve();

  constructor(options: ServedOptions) {
    const { seed = randomSeed(), port, speed } = options;
    this.seed = String(seed);
    this.#speed = speed;
    const world = worldOptions(this.seed, options, options.fork);
    this.addresses = Array.from({ length: world.masters }, (_, i) => servedAddress(port, `m${i + 1}`));
    this.#options = options;
    this.#onFault = options.onFault;
    this.#world = new ClusterWorld({ ...world, listeners: this.#listeners(options) }, options.onError);
    const schedulers = () => this.#world.builtIns.machines.map(({ name }) => name);
    this.#schedule = new FaultSchedule({ world: this.#world, schedulers, killScheduler }, this.seed);
    for (const [i, address] of this.addresses.entries()) {
      const simulated = `m${i + 1}:${AGENT_PORT}`;
      this.#world.network.aliases
        .set(address, simulated)
        .set(httpAddressOf(address), httpAddressOf(simulated));
    }
  }

  /** Resolves when the cluster is ready. @throws Error if a port is in use */
  async start(): Promise<void> {
    const { builtIns } = this.#world;
    if (this.#options.services) await builtIns.listen(HOST, this.#guard());
    const ceph = this.#options.services === true && this.#options.fork === undefined;
    await bootstrap(
      this.#world,
      { ...this.#options, ceph },
      () => this.#isClosed || this.#listenError !== undefined,
    );
    if (this.#listenError !== undefined) throw this.#listenError;
    this.#running = this.#advance();
  }

  /** Call it before `close`. */
  findings(): SimulationFindings {
    return findingsOf(this.#world, this.#schedule);
  }

  /** What a fork assumes. */
  get notes(): readonly string[] {
    return this.#world.forkReport?.().notes ?? [];
  }

  /** Does not wait for the deployment. @throws Error if the file is invalid or refused */
  apply(file: string, options: Pick<ApplyOptions, "namespace" | "stack" | "set"> = {}): Promise<ApplyResult> {
    return applyFile(this.#world, file, { ...options, wait: false });
  }

  /** Injects a fault now. @throws Error if the fault is unknown */
  inject(fault: Fault): void {
    const spec = typeof fault === "string" ? { fault } : fault;
    const seed = `${this.seed} ${++this.#faults}`;
    for (const planned of planFaults([{ ...spec, at: 0 }], FAULT_WINDOW_MS, seed))
      this.#schedule.add(
        planned,
        seed,
        (started) => this.#onFault(describeFault(started)),
        (ended) => this.#onFault(`ended: ${describeFault(ended)}`),
      );
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#running;
    const { masters, agents, builtIns } = this.#world;
    for (const machine of [...masters, ...agents, ...builtIns.machines]) machine.kill();
    await builtIns.api.close();
  }

  async #advance(): Promise<void> {
    let last = performance.now();
    while (!this.#isClosed) {
      await sleep(SLICE_MS);
      const now = performance.now();
      const passedMs = Math.min(now - last, CATCH_UP_MS_MAX) * this.#speed;
      last = now;
      await this.#world.run(this.#world.loop.now + passedMs * 1_000);
    }
  }

  #guard(): PeerGuard | undefined {
    if (this.#options.insecureApi === true) return undefined;
    return createPeerGuard("This simulation", "Start it with --insecure-api to serve all local users");
  }

  #listeners({ port, version, ui }: ServedOptions): MasterListeners {
    const address = (name: string): string => servedAddress(port, name);
    return {
      address,
      open: async (name, deps) => {
        const own = port + numberOf(name);
        const advertised = { id: name, host: HOST, port: own, version };
        const api = createApi({
          ...deps,
          advertised,
          peerGuard: this.#guard(),
          secrets: PLAINTEXT,
          history: await openHistory(deps, this.#options.fork?.recording),
          memberApiAddress: address,
          ...(ui === undefined ? {} : { ui }),
        });
        await this.#world.realIo.track("ports", api.listen(HOST, own)).catch((error: Error) => {
          this.#listenError ??= error;
          throw error;
        });
        return api;
      },
    };
  }
}

/** @param port that of the first master */
export function servedAddress(port: number, master: string): string {
  return formatAddress({ host: HOST, port: port + numberOf(master) });
}

function killScheduler(name: string): never {
  throw new Error(`"${name}" does not run inside the simulation: kill its process yourself`);
}

function numberOf(master: string): number {
  return Number(master.slice(1)) - 1;
}

function describeFault({ name, on }: PlannedFault): string {
  return `${name}: ${on.join(" ")}`;
}
