// The process that holds the services together: several may run, and the one with the lease is active. It goes on over every change
// of the masters' leader and every error of the store; what ends a turn begins the next.
import { LeaseLost } from "../keeper/keeper.ts";
import { Lease, type LeaseOptions } from "../keeper/lease.ts";
import type { Leader, Leadership } from "../parts.ts";
import { Turn, type TurnParts } from "./turn.ts";

/** Others may take over before we begin anew. Milliseconds. */
const PAUSE_MS = 1_000;
/** How long `stop` waits for the end of the leadership term. Milliseconds. */
const STOP_MS_MAX = 1_000;

export interface ServicesProcessOptions extends TurnParts {
  readonly newId: () => string;
  /** `host:port` of this process' API, as others reach it. */
  readonly address: string;
  readonly probe: LeaseOptions["probe"];
  /** What is active at the same time. */
  readonly beside?: Companion;
}

export interface Companion {
  /** @param leaseVersion higher than in all turns before */
  begin(leaseVersion: number): void;
  end(): Promise<void>;
}

export class ServicesProcess implements Leadership {
  readonly #options: ServicesProcessOptions;
  readonly #lease: Lease;
  #turn: Turn | undefined;
  /** Lease of the newest turn. */
  #version = 0;
  /** Turns begin and end one after the other. */
  #work: Promise<void> = Promise.resolve();
  #running: Promise<void> = Promise.resolve();

  constructor(options: ServicesProcessOptions) {
    const { store, clock, newId, address, probe, tracer } = options;
    this.#options = options;
    this.#lease = new Lease({
      ...{ store, clock, newId, address, probe },
      onTaken: (version) => this.#then(() => this.#begin(version)),
      onLost: () => this.#then(() => this.#end()),
      onTrouble: (error) => tracer.warn("the store does not answer", { error: textOf(error) }),
    });
  }

  start(): void {
    this.#running = this.#lease.run();
  }

  now(): Leader {
    const services = this.#turn?.services;
    const address = this.#lease.leader;
    return { ...(services === undefined ? {} : { services }), ...(address === undefined ? {} : { address }) };
  }

  abdicate(): void {
    void this.#lease.giveBack(PAUSE_MS);
  }

  /** Gives the lease back; instances run on. */
  async stop(): Promise<void> {
    await this.#lease.stop();
    await this.#running;
    // A term that is still starting retries the store for as long as no master responds.
    await new Promise<void>((resolve) => {
      const timer = this.#options.clock.after(STOP_MS_MAX, resolve);
      void this.#work.then(resolve).then(() => timer.cancel());
    });
  }

  #then(work: () => Promise<void>): void {
    this.#work = this.#work.then(work).catch((error: unknown) => this.#failed(error));
  }

  async #begin(version: number): Promise<void> {
    this.#version = version;
    const turn = await Turn.begin(this.#options, version, (reason) => {
      if (this.#version === version) this.#failed(reason);
    });
    this.#turn = turn;
    this.#options.beside?.begin(version);
    this.#options.tracer.info("active", { instances: turn.services.state().instances.size });
  }

  async #end(): Promise<void> {
    const turn = this.#turn;
    this.#turn = undefined;
    await this.#options.beside?.end();
    await turn?.end();
    this.#options.tracer.info("no longer active");
  }

  #failed(reason: unknown): void {
    const { tracer } = this.#options;
    if (reason instanceof LeaseLost) tracer.info(reason.message);
    else tracer.error("the turn has ended", { error: textOf(reason) });
    this.abdicate();
  }
}

function textOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
