// Runs the checks that are due: command checks in a debug container inside the task's container, HTTP and TCP checks
// over the network. Each outcome becomes a supervisor input.
import type { Clock } from "../../kernel/ports.ts";
import type { ContainerEndpoint } from "../agent-types.ts";
import type { ContainerOrder } from "../container-orders.ts";
import type { Effect, ExecutorReply, Input } from "../effects.ts";
import type { Networks, Probes } from "../ports.ts";
import { pause } from "../runtimes/pause.ts";
import { describeWaitStatus } from "../wait-status.ts";
import { CHECK_DOUBT_MS, CHECK_GAP_MS, CHECK_REACH_MS } from "./limits.ts";
import type { Outcome } from "./outcome.ts";
import type { Asked, AskedServer } from "./question.ts";

type Ask = Extract<Effect, { readonly do: "ask" }>;

export interface CheckerOptions {
  readonly clock: Clock;
  readonly probes: Probes;
  readonly networks: Pick<Networks, "find">;
  readonly containers: ContainerEndpoint;
  readonly onInput: (input: Input) => void;
}

/** The shell's exit code for "command not found". */
const NOT_FOUND_CODE = 127;
const SIGKILL = 9;
const SIGNAL_BITS = 0x7f;

export class Checker {
  readonly #options: CheckerOptions;
  readonly #underWay = new Set<AbortController>();
  #isStopped = false;
  /** Earliest start of the next check, on the monotonic clock. */
  #freeAtMs = 0;

  constructor(options: CheckerOptions) {
    this.#options = options;
  }

  ask(ask: Ask): void {
    const { clock } = this.#options;
    const nowMs = clock.monotonicMs();
    const atMs = Math.max(nowMs, this.#freeAtMs);
    this.#freeAtMs = atMs + CHECK_GAP_MS;
    if (atMs === nowMs) void this.#make(ask);
    else clock.after(atMs - nowMs, () => void this.#make(ask));
  }

  /** Aborts the checks in progress. Their outcomes are ignored. */
  stop(): void {
    this.#isStopped = true;
    for (const late of this.#underWay) late.abort();
  }

  async #make({ id, purpose, asked, timeoutMs }: Ask): Promise<void> {
    if (this.#isStopped) return;
    const late = new AbortController();
    this.#underWay.add(late);
    const outcome = await this.#outcome(asked, timeoutMs, late);
    this.#underWay.delete(late);
    this.#options.onInput({ kind: "checked", id, purpose, outcome });
  }

  async #outcome(asked: Asked, timeoutMs: number, late: AbortController): Promise<Outcome> {
    const tooLate: Outcome = { kind: "nothing", why: `no result after ${timeoutMs / 1_000} s` };
    const timed = async (work: () => Promise<Outcome>): Promise<Outcome> => {
      const timer = this.#options.clock.after(timeoutMs, () => late.abort());
      try {
        const outcome = await work();
        return late.signal.aborted ? tooLate : outcome;
      } catch (error) {
        if (late.signal.aborted) return tooLate;
        await this.#doubt();
        return { kind: "nothing", why: textOf(error) };
      } finally {
        timer.cancel();
      }
    };
    switch (asked.kind) {
      case "command":
        return await this.#command(asked.order, late.signal, timed);
      default:
        return await timed(async () => {
          const outcome = await this.#server(asked, timeoutMs, late.signal);
          const isRefused = outcome.kind === "tcp" ? !outcome.succeeded : outcome.kind === "nothing";
          if (isRefused) await this.#doubt();
          return outcome;
        });
    }
  }

  /**
   * Probes from the host if possible. Otherwise probes from the task's network namespace, which requires a helper
   * process.
   */
  async #server(asked: AskedServer, timeoutMs: number, late: AbortSignal): Promise<Outcome> {
    const { probes, networks } = this.#options;
    const { network, ...question } = asked;
    if (network === undefined) return await probes.ask(question, late);
    const { address, owner } = network;
    if (address !== null && (await this.#isReached(address, question.port, late))) {
      return await probes.ask({ ...question, host: address }, late);
    }
    const joined = await networks.find(owner);
    if (joined === null) return { kind: "not-made", why: "the task's network does not exist" };
    return await probes.askInside(joined.namespace, question, timeoutMs);
  }

  async #isReached(host: string, port: number, late: AbortSignal): Promise<boolean> {
    const { probes, clock } = this.#options;
    const soon = new AbortController();
    const timer = clock.after(CHECK_REACH_MS, () => soon.abort());
    try {
      const signal = AbortSignal.any([late, soon.signal]);
      const outcome = await probes.ask({ kind: "tcp", host, port }, signal);
      return outcome.kind === "tcp" && outcome.succeeded;
    } catch {
      return false;
    } finally {
      timer.cancel();
    }
  }

  /**
   * The timeout starts when the command is running, so that a machine busy with other launches does not fail the check.
   */
  async #command(
    order: ContainerOrder,
    late: AbortSignal,
    timed: (work: () => Promise<Outcome>) => Promise<Outcome>,
  ): Promise<Outcome> {
    const { containers } = this.#options;
    const { path } = order;
    const launched = containers.call({ do: "launch", order });
    // Start waiting now: the command may exit, and its record be removed, before the launch response arrives.
    const ended = containers.call({ do: "wait", path });
    const { status, text } = await launched;
    if (status !== 200) return await this.#notLaunched(await ended, text);
    return await timed(async () => {
      late.addEventListener("abort", () => void containers.call({ do: "remove", path, forced: true }));
      const { exit } = await ended;
      const waitStatus = exit?.waitStatus ?? SIGKILL;
      if (waitStatus === SIGKILL && !late.aborted) await this.#doubt();
      return (waitStatus & SIGNAL_BITS) === 0
        ? { kind: "command", exitCode: waitStatus >> 8 }
        : { kind: "nothing", why: `the command ${describeWaitStatus(waitStatus)}` };
    });
  }

  async #notLaunched({ exit }: ExecutorReply, text: string): Promise<Outcome> {
    if (exit?.failure === "command-not-found") return { kind: "command", exitCode: NOT_FOUND_CODE };
    if (exit === undefined || exit.failure === "unavailable") return { kind: "not-made", why: text };
    await this.#doubt();
    return { kind: "nothing", why: text };
  }

  /**
   * Delays a failure. An exiting task also kills its checks and servers; if its exit is reported during the delay, the
   * failure is ignored.
   */
  #doubt(): Promise<void> {
    return pause(this.#options.clock, CHECK_DOUBT_MS);
  }
}

function textOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
