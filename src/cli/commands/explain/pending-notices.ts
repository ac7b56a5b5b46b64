// Prints why a task is pending: after a short delay, and again whenever the reason changes.

import { pendingReason } from "../../../explain/cluster/pending-reason.ts";
import type { Readable, WhyReport } from "../../../explain/cluster/why.ts";
import type { Framework } from "../../../frameworks/sdk/index.ts";
import { requestJson } from "../../client/http.ts";
import { printNotice } from "../../output/terminal.ts";

const POLL_MS_MIN = 2_000;
/** Maximum poll interval. Each query costs the leader as much as an allocation round. */
const POLL_MS_MAX = 30_000;

export class PendingNotices {
  readonly #framework: Framework;
  readonly #needs: string;
  #timer: NodeJS.Timeout | undefined;
  #lastReason = "";
  #isStopped = false;

  /** @param needs the task's resources, such as `cpus:1;mem:128` */
  constructor(framework: Framework, needs: string) {
    this.#framework = framework;
    this.#needs = needs;
    this.#schedulePoll(POLL_MS_MIN);
  }

  end(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
  }

  #schedulePoll(ms: number): void {
    this.#timer = setTimeout(() => void this.#poll(ms), ms);
  }

  async #poll(waitedMs: number): Promise<void> {
    const report = await this.#fetchReport().catch(() => undefined);
    if (this.#isStopped) return;
    const text = report && pendingReason(report);
    // Other amounts are not a new reason.
    const key = `${report?.reason?.kind} ${report?.reason?.isPermanent} ${report?.demands?.[0]?.verdict.kind}`;
    const hasChanged = text !== undefined && key !== this.#lastReason;
    if (hasChanged) {
      printNotice(`waiting: ${text}`);
      this.#lastReason = key;
    }
    this.#schedulePoll(hasChanged ? POLL_MS_MIN : Math.min(POLL_MS_MAX, waitedMs * 1.5));
  }

  async #fetchReport() {
    const [leader, subject] = [this.#framework.leader(), this.#framework.id()];
    if (leader === undefined || subject === undefined) return undefined;
    const query = new URLSearchParams({ subject, wanted: this.#needs });
    const [report] = (await requestJson(`http://${leader}/tepui/v1/why?${query}`)) as Readable<WhyReport>[];
    return report;
  }
}
