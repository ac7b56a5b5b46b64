// Plays this agent's side of each move, and reports it to the leader. It keeps nothing on disk: after a restart, the
// source issues a new ticket, and the target compares its copy again.
import { errorMessage } from "../../../kernel/errors.ts";
import type { Clock, Logger } from "../../../kernel/ports.ts";
import {
  type CopyVolumesFrame,
  MOVE_FAILURE_CHARACTERS_MAX,
  type MoveProgress,
  type MoveReport,
  type MoveReportFrame,
} from "../../../kernel/volumes/moves.ts";
import { FAILED_PASSES_MAX, LIVE_PASSES_MAX, MOVE_REPORT_MS, SHORT_PASS_MS } from "./limits.ts";
import type { CopyPass, LocalMove, Share, VolumeTransfers } from "./types.ts";

interface MoverOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly transfers: VolumeTransfers;
  /** Runs a pass into the volume at the path. */
  readonly withRoom: (
    path: string,
    copy: (reserve: (bytes: number) => Promise<void>) => Promise<void>,
  ) => Promise<void>;
  readonly send: (frame: MoveReportFrame) => void;
}

interface Side {
  /** Returns the report for the move's current state. */
  advance(move: LocalMove): MoveReport;
  stop(): void;
}

interface Tracked {
  readonly side: Side;
  /** The latest report, without the numbers that change all the time. */
  sent: string;
  sentAtMs: number;
}

export class Mover {
  readonly #options: MoverOptions;
  readonly #moves = new Map<string, Tracked>();
  /** The passes in progress, by directory. */
  readonly #passes = new Map<string, Pass>();

  constructor(options: MoverOptions) {
    this.#options = options;
  }

  /** @param moves all moves of this agent */
  advance(moves: readonly LocalMove[]): void {
    for (const [id, { side }] of this.#moves) {
      if (moves.some((move) => move.id === id)) continue;
      side.stop();
      this.#moves.delete(id);
    }
    for (const move of moves) this.#advance(move);
  }

  receive(order: CopyVolumesFrame): void {
    const side = this.#moves.get(order.moveId)?.side;
    if (side instanceof Target) side.copy(order);
  }

  onRegistered(): void {
    for (const { side } of this.#moves.values()) if (side instanceof Source) side.restartWait();
  }

  /** Returns undefined if nothing is being copied into the directory. */
  abort(path: string): Promise<void> | undefined {
    const pass = this.#passes.get(path);
    pass?.aborter.abort();
    return pass?.settled;
  }

  #advance(move: LocalMove): void {
    const options = this.#options;
    const tracked = this.#moves.get(move.id) ?? {
      side: move.side === "source" ? new Source(options) : new Target(options, this.#passes),
      sent: "",
      sentAtMs: 0,
    };
    this.#moves.set(move.id, tracked);
    const report = tracked.side.advance(move);
    const [summary, now] = [
      report.step === "offered" ? report.ticket : report.step,
      options.clock.monotonicMs(),
    ];
    if (summary === tracked.sent && now < tracked.sentAtMs + MOVE_REPORT_MS) return;
    [tracked.sent, tracked.sentAtMs] = [summary, now];
    options.send({ kind: "move-report", moveId: move.id, report });
  }
}

class Source implements Side {
  readonly #options: MoverOptions;
  #share: (Share & { readonly key: string }) | undefined;
  #frozenAtMs: number | undefined;

  constructor(options: MoverOptions) {
    this.#options = options;
  }

  advance({ phase, volumes, isReady }: LocalMove): MoveReport {
    const isFinal = phase === "stopping" && isReady;
    const key = JSON.stringify([isFinal, volumes]);
    if (phase === "switched" || this.#share?.key !== key) this.stop();
    if (phase === "switched") return { step: "working" };
    const now = this.#options.clock.monotonicMs();
    if (phase === "stopping") this.#frozenAtMs ??= now;
    this.#share ??= { ...this.#options.transfers.share(volumes, isFinal), key };
    return {
      step: "offered",
      ticket: this.#share.ticket,
      isFinal,
      frozenMs: now - (this.#frozenAtMs ?? now),
    };
  }

  /** After a change of leader, the target needs time to register too. */
  restartWait(): void {
    this.#frozenAtMs = undefined;
  }

  stop(): void {
    this.#share?.revoke();
    this.#share = undefined;
  }
}

interface Pass {
  readonly aborter: AbortController;
  /** Never rejects. */
  readonly settled: Promise<void>;
}

class Target implements Side {
  readonly #options: MoverOptions;
  readonly #passes: Map<string, Pass>;
  readonly #copies = new Map<string, CopyPass>();
  #move: LocalMove | undefined;
  /** The source's latest order, until a pass has failed with it. */
  #order: CopyVolumesFrame | undefined;
  #pass: (Pass & { readonly ticket: string }) | undefined;
  #progress: MoveProgress = { pass: 1, bytes: 0 };
  #lastPassMs = Number.POSITIVE_INFINITY;
  #failures = 0;
  #outcome: MoveReport | undefined;

  constructor(options: MoverOptions, passes: Map<string, Pass>) {
    this.#options = options;
    this.#passes = passes;
  }

  advance(move: LocalMove): MoveReport {
    this.#move = move;
    if (move.phase === "switched") return { step: "confirmed" };
    if (move.phase === "stopping" && this.#outcome?.step === "copied") this.#outcome = undefined;
    this.#startIfDue();
    return this.#outcome ?? { step: "working", progress: this.#progress };
  }

  copy(order: CopyVolumesFrame): void {
    // The source has revoked the earlier ticket, or has restarted, which its old connection may never tell.
    if (this.#pass?.ticket !== order.ticket) this.stop();
    this.#order = order;
    this.#startIfDue();
  }

  stop(): void {
    this.#order = undefined;
    this.#pass?.aborter.abort();
  }

  #startIfDue(): void {
    const [move, order] = [this.#move, this.#order];
    if (move?.isReady !== true || order === undefined || this.#pass || this.#outcome) return;
    if (move.phase !== (order.isFinal ? "stopping" : "copying")) return;
    const aborter = new AbortController();
    const settled = this.#run(move, order, aborter.signal)
      .catch((error: unknown) => this.#onFailed(error, aborter.signal))
      .then(() => {
        this.#pass = undefined;
        for (const { path } of move.volumes) this.#passes.delete(path);
      });
    this.#pass = { aborter, settled, ticket: order.ticket };
    for (const { path } of move.volumes) this.#passes.set(path, this.#pass);
  }

  async #run({ volumes }: LocalMove, order: CopyVolumesFrame, signal: AbortSignal): Promise<void> {
    const { clock, transfers } = this.#options;
    const [startedMs, { pass }] = [clock.monotonicMs(), this.#progress];
    this.#progress = { pass, bytes: 0 };
    for (const volume of volumes) {
      const copy = this.#copies.get(volume.copyId) ?? transfers.receive(volume);
      this.#copies.set(volume.copyId, copy);
      const before = this.#progress.bytes;
      const onProgress = (bytes: number) => {
        this.#progress = { pass, bytes: before + bytes };
      };
      await this.#options.withRoom(volume.path, (reserve) => copy({ ...order, reserve, signal, onProgress }));
    }
    const passMs = clock.monotonicMs() - startedMs;
    const isConverging = passMs > SHORT_PASS_MS && passMs < this.#lastPassMs && pass < LIVE_PASSES_MAX;
    [this.#lastPassMs, this.#failures, this.#progress] = [passMs, 0, { pass: pass + 1, bytes: 0 }];
    if (order.isFinal) this.#outcome = { step: "verified" };
    else if (!isConverging) this.#outcome = { step: "copied" };
  }

  /** The next attempt waits for the next order, so the time for which the source is away costs no attempts. */
  #onFailed(error: unknown, signal: AbortSignal): void {
    if (signal.aborted) return;
    this.#order = undefined;
    const reason = `The copy failed: ${errorMessage(error)}`.slice(0, MOVE_FAILURE_CHARACTERS_MAX);
    this.#options.logger.warn("volume not copied", { moveId: this.#move?.id, reason });
    if (++this.#failures >= FAILED_PASSES_MAX) this.#outcome = { step: "failed", reason };
  }
}
