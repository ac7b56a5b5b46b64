// Copies the output of release steps and crashed instances to standard error, so that standard output keeps only the command's result.
import type { Outcome } from "../../../../frameworks/services/core/deployments/outcomes.ts";
import { errorMessage } from "../../../../kernel/errors.ts";
import { electionTarget } from "../../../client/masters.ts";
import { fetchTasks } from "../../../client/tasks.ts";
import { printNotice } from "../../../output/terminal.ts";
import { InstanceLog } from "../logs.ts";

const CRASH_LINES_MAX = 10;

export class ReleaseOutput {
  readonly #masters: readonly string[];
  readonly #beforeWrite: () => void;
  /** By task. Null once the output has ended. */
  readonly #logs = new Map<string, InstanceLog | null>();
  /** The tasks without a sandbox, such as one that has failed to launch. */
  readonly #unavailable = new Set<string>();

  constructor(masters: readonly string[], beforeWrite: () => void) {
    this.#masters = masters;
    this.#beforeWrite = beforeWrite;
  }

  isUnavailable({ releaseTaskId = "" }: Outcome): boolean {
    return this.#unavailable.has(releaseTaskId);
  }

  /** Copies the last lines of one instance that has crashed. */
  async copyCrash(outcomes: readonly Outcome[]): Promise<void> {
    const [id] = outcomes.flatMap(({ crashedTaskId }) => crashedTaskId ?? []);
    if (id === undefined) return;
    this.#beforeWrite();
    printNotice(`last lines of a crashed instance, from tepui logs ${id}:`);
    try {
      const task = (await fetchTasks(electionTarget(this.#masters))).find((each) => each.id === id);
      const log = new InstanceLog({ isStderr: true, tail: CRASH_LINES_MAX }, this.#beforeWrite);
      if (task !== undefined) await log.copy(task, true);
    } catch (error) {
      printNotice(`cannot read the output of ${id}: ${errorMessage(error)}`);
    }
  }

  /** The deployment does not depend on the output, so a failed read only prints a notice. */
  async copy(outcomes: readonly Outcome[]): Promise<void> {
    for (const { service, releaseTaskId: id } of outcomes) {
      if (id === undefined || this.#logs.get(id) === null) continue;
      if (!this.#logs.has(id)) {
        this.#beforeWrite();
        printNotice(`output of the release step of ${service}:`);
      }
      const log = this.#logs.get(id) ?? new InstanceLog({ isStderr: true }, this.#beforeWrite);
      this.#logs.set(id, log);
      try {
        const task = (await fetchTasks(electionTarget(this.#masters))).find((each) => each.id === id);
        if (task !== undefined) await log.copy(task, true);
        if (log.isUnavailable) this.#unavailable.add(id);
        if (task === undefined || log.hasEnded) this.#logs.set(id, null);
      } catch (error) {
        printNotice(`cannot read the output of ${id}: ${errorMessage(error)}`);
        this.#logs.set(id, null);
      }
    }
  }
}
