// A simulated cluster whose masters listen on real local ports, for frameworks in any language. Virtual time follows
// real time, multiplied by a speed factor.
import { setTimeout as sleep } from "node:timers/promises";
import { createApi } from "../api/index.ts";
import type { UiFiles } from "../api/types.ts";
import { addressText } from "../kernel/address.ts";
import { hardwareOf } from "./agent-shapes.ts";
import { drawSeed } from "./attempt.ts";
import { scheduleFault } from "./faults/injector.ts";
import { planFaults } from "./faults/plan.ts";
import type { MasterFronts } from "./machines/machine.ts";
import type { Fault, SimulationOptions } from "./types.ts";
import { ClusterWorld } from "./world.ts";

export interface ServedOptions extends Pick<SimulationOptions, "masters" | "agents" | "seed" | "tasks"> {
  /** Port of the first master. The others use the following ports. */
  readonly port: number;
  /** Ratio of virtual to real time. The simulation runs slower if the host cannot keep up. */
  readonly speed: number;
  readonly version: string;
  readonly ui?: UiFiles;
  /** Called when a fault starts and when it ends. */
  readonly happened: (what: string) => void;
  /** Called with uncaught errors. */
  readonly failed: (error: unknown) => void;
}

const HOST = "127.0.0.1";
/** Real time between two advances of virtual time. */
const SLICE_MS = 5;
/** The simulation does not catch up on more real time than this. */
const LATE_MS_MAX = 200;
/** The run length used to plan a fault that has no explicit duration. */
const FAULT_WINDOW_MS = 600_000;

export class ServedCluster {
  readonly seed: string;
  /** `host:port` of each master. */
  readonly addresses: readonly string[];
  readonly #world: ClusterWorld;
  readonly #speed: number;
  #isClosed = false;
  /** Set if a master failed to listen. */
  #refusal: Error | undefined;
  #faults = 0;
  #over: Promise<void> = Promise.resolve();

  constructor(options: ServedOptions) {
    const { masters = 3, agents = 3, seed = drawSeed(), tasks = () => undefined, port, speed } = options;
    this.seed = String(seed);
    this.#speed = speed;
    this.addresses = Array.from({ length: masters }, (_, i) => addressText({ host: HOST, port: port + i }));
    const world = { seed: this.seed, masters, agents: hardwareOf(agents), conductor: tasks };
    const happened = (who: string, what: string): void => {
      if (who === "faults") options.happened(what);
    };
    this.#world = new ClusterWorld({ ...world, front: this.#fronts(options), happened }, options.failed);
    this.addresses.forEach((address, i) => void this.#world.network.aliases.set(address, `m${i + 1}:5050`));
  }

  /** Resolves when the cluster has a leader. @throws Error if a port is in use */
  async start(): Promise<void> {
    this.#world.start();
    this.#over = this.#go();
    while (this.#world.leader() === undefined && !this.#isClosed && this.#refusal === undefined)
      await sleep(SLICE_MS);
    if (this.#refusal === undefined) return;
    await this.close();
    throw this.#refusal;
  }

  /** Injects a fault now. @throws Error if the fault is unknown */
  begin(fault: Fault): void {
    const given = typeof fault === "string" ? { fault } : fault;
    const seed = `${this.seed} ${++this.#faults}`;
    const killScheduler = (name: string): never => {
      throw new Error(`"${name}" does not run inside the simulation: kill its process yourself`);
    };
    const cluster = { world: this.#world, schedulers: () => [], killScheduler };
    for (const planned of planFaults([{ ...given, at: 0 }], FAULT_WINDOW_MS, seed))
      scheduleFault(cluster, planned, seed, () => undefined);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#over;
    for (const machine of [...this.#world.masters, ...this.#world.agents]) machine.kill();
  }

  async #go(): Promise<void> {
    let last = performance.now();
    while (!this.#isClosed) {
      await sleep(SLICE_MS);
      const now = performance.now();
      const passedMs = Math.min(now - last, LATE_MS_MAX) * this.#speed;
      last = now;
      await this.#world.run(this.#world.loop.now + passedMs * 1_000);
    }
  }

  #fronts({ port, version, ui }: ServedOptions): MasterFronts {
    const numberOf = (name: string): number => Number(name.slice(1)) - 1;
    const address = (name: string): string => this.addresses[numberOf(name)] ?? "";
    return {
      address,
      open: async (name, parts) => {
        const own = port + numberOf(name);
        const advertised = { id: name, host: HOST, port: own, version };
        const api = createApi({
          ...parts,
          advertised,
          memberApiAddress: address,
          ...(ui === undefined ? {} : { ui }),
        });
        await api.listen(HOST, own).catch((error: Error) => {
          this.#refusal ??= error;
          throw error;
        });
        return api;
      },
    };
  }
}
