// Runs the checks that are due: command checks in a debug container inside the task's container, HTTP and TCP checks
// over the network. Each outcome becomes a supervisor input.

import { delay } from "../../kernel/concurrency/timers.ts";
import { errorMessage, mentionsFullDisk } from "../../kernel/errors.ts";
import type { ContainerId } from "../../kernel/ids.ts";
import type { Clock } from "../../kernel/ports.ts";
import { describeWaitStatus } from "../../kernel/wait-status.ts";
import type { ContainerEndpoint } from "../agent-types.ts";
import type { Networks, Probes } from "../ports.ts";
import type { ContainerLaunchRequest } from "../supervisor/container-call-types.ts";
import type { CallReply, Effect, Input } from "../supervisor/effects.ts";
import { CHECK_CONNECT_TIMEOUT_MS, CHECK_FAILURE_DELAY_MS, CHECK_GAP_MS } from "./limits.ts";
import { type CheckOutcome, failureMessage } from "./outcome.ts";
import { CaptureSchedule, captureTail } from "./output.ts";
import type { NetworkProbe, Probe } from "./probe.ts";

type ProbeEffect = Extract<Effect, { readonly do: "run-check" }>;

export interface CheckerOptions {
  readonly clock: Clock;
  readonly probes: Probes;
  readonly networks: Pick<Networks, "find">;
  readonly containers: ContainerEndpoint;
  /** Whether a backup has paused the container, now or a moment ago. */
  readonly wasPaused?: (id: ContainerId) => boolean;
  /** Receives the output of a failed health check. Without it, none is captured. */
  readonly saveOutput?: ((id: ContainerId, output: string) => void) | undefined;
  readonly onInput: (input: Input) => void;
}

/** The shell's exit code for "command not found". */
const NOT_FOUND_CODE = 127;
const SIGKILL = 9;
const SIGNAL_BITS = 0x7f;

export class Checker {
  readonly #options: CheckerOptions;
  readonly #inFlight = new Set<AbortController>();
  readonly #captures = new CaptureSchedule();
  #isStopped = false;
  /** Earliest start of the next check, on the monotonic clock. */
  #nextStartMs = 0;

  constructor(options: CheckerOptions) {
    this.#options = options;
  }

  schedule(effect: ProbeEffect): void {
    const { clock } = this.#options;
    const nowMs = clock.monotonicMs();
    const atMs = Math.max(nowMs, this.#nextStartMs);
    this.#nextStartMs = atMs + CHECK_GAP_MS;
    if (atMs === nowMs) void this.#run(effect);
    else clock.after(atMs - nowMs, () => void this.#run(effect));
  }

  /** Aborts the checks in progress. Their outcomes are ignored. */
  stop(): void {
    this.#isStopped = true;
    for (const deadline of this.#inFlight) deadline.abort();
  }

  async #run({ id, checkKind, probe, timeoutMs }: ProbeEffect): Promise<void> {
    if (this.#isStopped) return;
    const deadline = new AbortController();
    this.#inFlight.add(deadline);
    const paused = (): CheckOutcome | undefined =>
      this.#options.wasPaused?.(id) ? { kind: "skipped", why: "the task is paused for a backup" } : undefined;
    const save = checkKind === "health" ? this.#options.saveOutput : undefined;
    const isCaptured = save !== undefined && this.#captures.take(id, this.#options.clock.monotonicMs());
    const probed =
      paused() ?? (await this.#probe(id, isCaptured ? withPipes(probe) : probe, timeoutMs, deadline));
    const { output, ...outcome } = paused() ?? probed;
    if (save !== undefined && outcome.kind !== "skipped") {
      const hasFailed = failureMessage(outcome) !== null;
      this.#captures.record(id, hasFailed);
      if (hasFailed && output) save(id, output);
    }
    this.#inFlight.delete(deadline);
    this.#options.onInput({ kind: "checked", id, checkKind, outcome });
  }

  async #probe(
    id: ProbeEffect["id"],
    probe: Probe,
    timeoutMs: number,
    deadline: AbortController,
  ): Promise<CheckOutcome> {
    const timedOut: CheckOutcome = { kind: "nothing", why: `no result after ${timeoutMs / 1_000} s` };
    const withTimeout = async (work: () => Promise<CheckOutcome>): Promise<CheckOutcome> => {
      const timer = this.#options.clock.after(timeoutMs, () => deadline.abort());
      try {
        const outcome = await work();
        return deadline.signal.aborted ? timedOut : outcome;
      } catch (error) {
        if (deadline.signal.aborted) return timedOut;
        await this.#delayFailure();
        return { kind: "nothing", why: errorMessage(error) };
      } finally {
        timer.cancel();
      }
    };
    switch (probe.kind) {
      case "command":
        return await this.#probeCommand(probe.request, deadline.signal, withTimeout).finally(() => {
          const { path, io } = probe.request;
          if (io !== undefined) void this.#options.containers.call({ do: "remove", path, forced: true });
        });
      default:
        return await withTimeout(async () => {
          const outcome =
            this.#options.probes.probeContainer?.(id, probe) ??
            (await this.#probeServer(probe, timeoutMs, deadline.signal));
          const isRefused = outcome.kind === "tcp" ? !outcome.succeeded : outcome.kind === "nothing";
          if (isRefused) await this.#delayFailure();
          return outcome;
        });
    }
  }

  /**
   * Probes from the host if possible. Otherwise probes from the task's network namespace, which requires a helper
   * process.
   */
  async #probeServer(probe: NetworkProbe, timeoutMs: number, deadline: AbortSignal): Promise<CheckOutcome> {
    const { probes, networks } = this.#options;
    const { network, ...serverProbe } = probe;
    if (network === undefined) return await probes.probe(serverProbe, deadline);
    const { address, owner } = network;
    if (address !== null && (await this.#isReachable(address, serverProbe.port, deadline))) {
      return await probes.probe({ ...serverProbe, host: address }, deadline);
    }
    const joined = await networks.find(owner);
    if (joined === null) return { kind: "skipped", why: "the task's network does not exist" };
    return await probes.probeInNamespace(joined.namespace, serverProbe, timeoutMs);
  }

  async #isReachable(host: string, port: number, deadline: AbortSignal): Promise<boolean> {
    const { probes, clock } = this.#options;
    const connectTimeout = new AbortController();
    const timer = clock.after(CHECK_CONNECT_TIMEOUT_MS, () => connectTimeout.abort());
    try {
      const signal = AbortSignal.any([deadline, connectTimeout.signal]);
      const outcome = await probes.probe({ kind: "tcp", host, port }, signal);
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
  async #probeCommand(
    request: ContainerLaunchRequest,
    deadline: AbortSignal,
    withTimeout: (work: () => Promise<CheckOutcome>) => Promise<CheckOutcome>,
  ): Promise<CheckOutcome> {
    const { containers } = this.#options;
    const { path } = request;
    const launched = containers.call({ do: "launch", request });
    // Start waiting now: the command may exit, and its record be removed, before the launch response arrives.
    const exited = containers.call({ do: "wait", path });
    const { status, text } = await launched;
    if (status !== 200) return await this.#launchFailureOutcome(await exited, text);
    const streams = request.io && containers.streams(path);
    const tail = streams && captureTail(streams);
    const outcome = await withTimeout(async () => {
      deadline.addEventListener("abort", () => void containers.call({ do: "remove", path, forced: true }));
      const { exit } = await exited;
      const waitStatus = exit?.waitStatus ?? SIGKILL;
      if (waitStatus === SIGKILL && !deadline.aborted) await this.#delayFailure();
      return (waitStatus & SIGNAL_BITS) === 0
        ? { kind: "command", exitCode: waitStatus >> 8 }
        : { kind: "nothing", why: `the command ${describeWaitStatus(waitStatus)}` };
    });
    return tail === undefined ? outcome : { ...outcome, output: await tail.read(this.#delayFailure()) };
  }

  async #launchFailureOutcome({ exit }: CallReply, text: string): Promise<CheckOutcome> {
    if (exit?.failure === "command-not-found") return { kind: "command", exitCode: NOT_FOUND_CODE };
    if (exit === undefined || exit.failure === "unavailable" || mentionsFullDisk(text))
      return { kind: "skipped", why: text };
    await this.#delayFailure();
    return { kind: "nothing", why: text };
  }

  /**
   * Delays a failure. An exiting task also kills its checks and servers; if its exit is reported during the delay, the
   * failure is ignored.
   */
  #delayFailure(): Promise<void> {
    return delay(this.#options.clock, CHECK_FAILURE_DELAY_MS);
  }
}

/** The streams of an ephemeral container could be gone before its launch has returned. */
function withPipes(probe: Probe): Probe {
  if (probe.kind !== "command") return probe;
  const { isEphemeral: _, ...request } = probe.request;
  return { ...probe, request: { ...request, io: { terminal: null } } };
}
