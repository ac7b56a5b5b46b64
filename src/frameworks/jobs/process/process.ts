// The jobs beside the services: active in the same process and at the same time, as a framework of their own. What ends them does
// not end the services; they begin again.
import type { Clock, Random, Timer, Tracer } from "../../../kernel/ports.ts";
import type { FrameworkError, KeyStore } from "../../sdk/index.ts";
import { LeaseLost } from "../../services/keeper/keeper.ts";
import type { Secrets } from "../../services/keeper/secrets.ts";
import { Scheduler, type SchedulerOptions } from "../../services/process/scheduler.ts";
import { createCalendar } from "../calendar.ts";
import type { Kept } from "../core/kept.ts";
import type { JobsPorts, RunningJobs } from "../core/ports.ts";
import { startJobs } from "../core/start.ts";
import { newTaskPlacement } from "../place-task.ts";
import { openKeeper } from "./keeper.ts";

const FRAMEWORK_NAME = "jobs";
const RETRY_MS = 1_000;

export interface JobsProcessOptions {
  readonly store: KeyStore;
  readonly clock: Clock;
  readonly random: Random;
  readonly tracer: Tracer;
  readonly framework: SchedulerOptions["framework"];
  /** The services' too. */
  readonly secrets: Pick<Secrets, "find" | "known">;
}

interface Turn {
  readonly jobs: RunningJobs;
  readonly scheduler: Scheduler;
}

export class JobsProcess {
  readonly #options: JobsProcessOptions;
  /** Of the turn that is to be; undefined between two of them. */
  #leaseVersion: number | undefined;
  #turn: Turn | undefined;
  #retry: Timer | undefined;
  #work: Promise<void> = Promise.resolve();

  constructor(options: JobsProcessOptions) {
    this.#options = options;
  }

  /** Undefined where this process is not the active one, and until they have begun. */
  get jobs(): RunningJobs | undefined {
    return this.#turn?.jobs;
  }

  /** This process has the lease. */
  begin(leaseVersion: number): void {
    this.#leaseVersion = leaseVersion;
    this.#then(() => this.#begin(leaseVersion));
  }

  /** Runs go on. */
  async end(): Promise<void> {
    this.#leaseVersion = undefined;
    this.#retry?.cancel();
    this.#then(() => this.#end());
    await this.#work;
  }

  #then(work: () => Promise<void>): void {
    this.#work = this.#work.then(work).catch((error: unknown) => this.#failed(error));
  }

  async #begin(leaseVersion: number): Promise<void> {
    if (leaseVersion !== this.#leaseVersion) return;
    const { store, clock, random, tracer, framework, secrets } = this.#options;
    await secrets.known;
    const keeper = await openKeeper(store, leaseVersion);
    const ports: JobsPorts = {
      clock,
      random,
      calendar: createCalendar(),
      place: newTaskPlacement(secrets.find),
      keep: (turns, onBehalfOf) => this.#keep(keeper.keep(turns, onBehalfOf), leaseVersion),
      send: (action) => scheduler.send(action),
    };
    const jobs = startJobs(ports, keeper.entries);
    const scheduler = new Scheduler({
      framework,
      name: FRAMEWORK_NAME,
      frameworkId: jobs.state().frameworkId,
      roles: [...jobs.state().roles],
      tracer,
      take: async (input) => {
        if (input.kind === "subscribed" || input.kind === "offers" || input.kind === "status")
          await jobs.take(input);
      },
      onRefused: (error) => void this.#refused(error, keeper.keep, leaseVersion),
    });
    this.#turn = { jobs, scheduler };
    scheduler.start();
    tracer.info("jobs are active", { jobs: jobs.state().jobs.size });
  }

  async #keep(kept: Promise<void>, leaseVersion: number): Promise<void> {
    try {
      await kept;
    } catch (error) {
      this.#again(error, leaseVersion);
      throw error;
    }
  }

  /** An operator has ended the framework with all its tasks, or it was away for too long: the next turn is another one's. */
  async #refused(
    error: FrameworkError,
    keep: (turns: readonly (readonly Kept[])[]) => Promise<void>,
    leaseVersion: number,
  ): Promise<void> {
    const forgotten = { kind: "framework", value: undefined } as const;
    if (error.message.includes("has been removed")) await keep([[forgotten]]).catch(() => undefined);
    this.#again(error, leaseVersion);
  }

  #again(reason: unknown, leaseVersion: number): void {
    if (leaseVersion !== this.#leaseVersion) return;
    this.#then(() => this.#end());
    this.#failed(reason);
  }

  #failed(reason: unknown): void {
    const { tracer, clock } = this.#options;
    const leaseVersion = this.#leaseVersion;
    tracer.warn("the jobs have stopped", {
      error: reason instanceof Error ? reason.message : String(reason),
    });
    if (leaseVersion === undefined || reason instanceof LeaseLost) return;
    this.#retry?.cancel();
    this.#retry = clock.after(RETRY_MS, () => this.#then(() => this.#begin(leaseVersion)));
  }

  async #end(): Promise<void> {
    const turn = this.#turn;
    this.#turn = undefined;
    turn?.jobs.stop();
    await turn?.scheduler.stop();
  }
}
