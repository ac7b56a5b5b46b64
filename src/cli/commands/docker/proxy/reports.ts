// Docker's clients print warnings only when they create a container. If a local change has not arrived, any other command
// fails once to say so.
import { EngineError } from "../../../../frameworks/docker/http/errors.ts";
import type { Notice } from "./copies/warnings.ts";
import { PROXY_REPORT_GRACE_MS, PROXY_REPORTS_MAX } from "./limits.ts";
import { readMap, writeMap } from "./state-file.ts";

export class Reports {
  readonly #file: string;
  /** By local path: the latest change that the user was told about. */
  readonly #reported: Map<string, string>;
  readonly #failedAtMs = new Map<string, number>();

  constructor(file: string) {
    this.#file = file;
    this.#reported = readMap(file);
  }

  unreported(notices: readonly Notice[]): readonly Notice[] {
    // The command has been repeated, and nothing was writing.
    for (const { path, id } of notices.flatMap(({ change }) => change ?? []))
      if (this.#reported.get(path) === id) this.#failedAtMs.delete(path);
    const isRecent = (path: string) =>
      performance.now() - (this.#failedAtMs.get(path) ?? -Infinity) < PROXY_REPORT_GRACE_MS;
    return notices.filter(
      ({ change }) =>
        change !== undefined &&
        this.#reported.get(change.path) !== change.id &&
        !(change.isBusy && isRecent(change.path)),
    );
  }

  /** For a response whose warnings the client prints. */
  warnings(notices: readonly Notice[]): readonly string[] {
    const changes = this.unreported(notices).flatMap(({ change }) => change ?? []);
    for (const { path, id } of changes) {
      this.#reported.delete(path);
      this.#reported.set(path, id);
    }
    for (const path of [...this.#reported.keys()].slice(0, -PROXY_REPORTS_MAX)) this.#reported.delete(path);
    if (changes.length > 0) writeMap(this.#file, this.#reported);
    return [...new Set(notices.map(({ text }) => text))];
  }

  /** @throws EngineError unless the user knows of all changes that have not arrived */
  check(notices: readonly Notice[]): void {
    const unreported = this.unreported(notices);

    if (unreported.length === 0) return;
    const text = this.warnings(unreported).join(". ");
    for (const { change } of unreported) this.#failedAtMs.set(change?.path ?? "", performance.now());
    throw new EngineError(409, `${text}. To go on with the cluster's copy, repeat the command`);
  }
}
