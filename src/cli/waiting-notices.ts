// Prints why a task is pending: after a short delay, and again whenever the reason changes.
import type { Framework } from "../frameworks/sdk/index.ts";
import type { Readable, WhyReport } from "../state/why.ts";
import { requestJson } from "./client/http.ts";
import { tell } from "./terminal.ts";
import { waitingFor } from "./waiting-text.ts";

const FIRST_MS = 2_000;
/** Maximum poll interval. Each query costs the leader as much as an allocation round. */
const SELDOM_MS = 30_000;

export class WaitingNotices {
  readonly #framework: Framework;
  readonly #needs: string;
  #timer: NodeJS.Timeout | undefined;
  #said = "";
  #isOver = false;

  /** @param needs the task's resources, such as `cpus:1;mem:128` */
  constructor(framework: Framework, needs: string) {
    this.#framework = framework;
    this.#needs = needs;
    this.#lookAfter(FIRST_MS);
  }

  end(): void {
    this.#isOver = true;
    clearTimeout(this.#timer);
  }

  #lookAfter(ms: number): void {
    this.#timer = setTimeout(() => void this.#look(ms), ms);
  }

  async #look(waitedMs: number): Promise<void> {
    const reason = await this.#reason().catch(() => null);
    if (this.#isOver) return;
    const isNews = reason !== null && reason.key !== this.#said;
    if (isNews) tell(`waiting: ${reason.text}`);
    this.#said = reason?.key ?? this.#said;
    this.#lookAfter(isNews ? FIRST_MS : Math.min(SELDOM_MS, waitedMs * 1.5));
  }

  async #reason() {
    const [leader, subject] = [this.#framework.leader(), this.#framework.id()];
    if (leader === undefined || subject === undefined) return null;
    const query = new URLSearchParams({ subject, wanted: this.#needs });
    const [report] = (await requestJson(`http://${leader}/tepui/v1/why?${query}`)) as Readable<WhyReport>[];
    return report === undefined ? null : waitingFor(report);
  }
}
