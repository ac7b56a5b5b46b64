// Polls a change until its outcome is recorded, with a progress bar and the reasons for any delay.
import { setTimeout as sleep } from "node:timers/promises";
import { isPermanent } from "../../../../explain/causes/model.ts";
import { failureText, type Outcome } from "../../../../frameworks/services/core/deployments/outcomes.ts";
import type { DeploymentView } from "../../../../host/definitions/service-types.ts";
import type { ServicesClient } from "../../../client/services.ts";
import { createProgressBar, type ProgressBar } from "../../../output/progress-bar.ts";
import { printNotice } from "../../../output/terminal.ts";
import { causesLineOf, fetchDiagnoses } from "../../explain/diagnosis.ts";
import { fetchProgress } from "../progress.ts";
import { failureLine, fetchOutcomes, rollbackCommand, type SentChange } from "./outcomes.ts";
import { ReleaseOutput } from "./release-output.ts";

export const POLL_MS = 300;
/** Time without progress before the cause is printed, and the interval between later checks. */
const REASON_POLL_MS = 2_000;
/** How long a cause that waiting cannot end must last. The agents of a new cluster may still be registering. */
const HOPELESS_MS = 10_000;

export class DeploymentFollower {
  readonly #client: ServicesClient;
  readonly #masters: readonly string[];
  readonly #bar: ProgressBar = createProgressBar(process.stderr);
  readonly #releases: ReleaseOutput;
  #sent: SentChange;
  #last: DeploymentView | undefined;
  #done = 0;
  #lastProgress = "";
  #reason = "";
  #reasonAtMs = performance.now() + REASON_POLL_MS;
  #hopelessSinceMs: number | undefined;
  /** The deployment that is rolling the change out, which may have taken it over. */
  current: DeploymentView | undefined;

  constructor(client: ServicesClient, sent: SentChange, masters: readonly string[]) {
    this.#client = client;
    this.#sent = sent;
    this.#masters = masters;
    this.#releases = new ReleaseOutput(masters, () => this.#bar.end());
  }

  get services(): readonly string[] {
    return [...(this.#last?.affectedApps ?? []), ...(this.#last?.affectedPods ?? [])];
  }

  /** Whether the deployment has other services, or new instances that run. */
  get hasOtherWork(): boolean {
    return this.#done > 0 || this.services.length > 1;
  }

  /**
   * @param timeoutMs old instances that are stopping do not use it up
   * @param isAwaited returns false for a step that need not be waited for
   * @returns false on timeout
   * @throws Error if the version will not serve. Without a timeout, also if only a user can make it serve.
   */
  async waitUntilDone(
    timeoutMs = Number.POSITIVE_INFINITY,
    isAwaited = (_: DeploymentView): boolean | Promise<boolean> => true,
  ): Promise<boolean> {
    let deadlineMs = performance.now() + timeoutMs;
    try {
      for (;;) {
        const startMs = performance.now();
        const outcomes = await this.#poll();
        const { current } = this;
        if (current === undefined && !outcomes.some(isUnfinished)) return true;
        if (current !== undefined) {
          if (!(await isAwaited(current))) return true;
          await this.#show(current);
          if (current.isStopping !== true && performance.now() > deadlineMs) return false;
          await this.#explain(current);
          if (timeoutMs === Number.POSITIVE_INFINITY) await this.#requireHope(outcomes);
        }
        await sleep(POLL_MS);
        if (current?.isStopping === true) deadlineMs += performance.now() - startMs;
      }
    } finally {
      this.#bar.end();
    }
  }

  /** The outcomes are read last, so that they are final for a deployment that is no longer listed. */
  async #poll(): Promise<readonly Outcome[]> {
    const all = await this.#client.get<readonly DeploymentView[]>("/v2/deployments");
    const outcomes = this.#sent.isDeletion ? [] : await fetchOutcomes(this.#client, this.#sent);
    const running = outcomes.filter(isUnfinished).map(({ deploymentId }) => deploymentId);
    this.current =
      all.find(({ id }) => id === this.#sent.deploymentId) ?? all.find(({ id }) => running.includes(id));
    this.#last = this.current ?? this.#last;
    // A change that has left the service as it was follows the version that it has found.
    if (this.#sent.service !== undefined && outcomes[0] !== undefined)
      this.#sent = { ...this.#sent, version: outcomes[0].version };
    await this.#releases.copy(outcomes);
    if (outcomes.every((each) => failureText(each) === undefined)) return outcomes;
    await this.#releases.copy(outcomes);
    await this.#releases.copyCrash(outcomes);
    const failures = outcomes.flatMap((each) => failureLine(each, this.#releases.isUnavailable(each)) ?? []);
    throw new Error(failures.join("\n"));
  }

  async #requireHope(outcomes: readonly Outcome[]): Promise<void> {
    if (outcomes.some(({ hasTimeout }) => hasTimeout)) return;
    const failing = outcomes.find(({ status }) => status === "failing");
    const isHopeless = performance.now() >= (this.#hopelessSinceMs ?? Number.POSITIVE_INFINITY) + HOPELESS_MS;
    if (failing === undefined && !isHopeless) return;
    await this.#releases.copyCrash(outcomes);
    const what = failing === undefined ? "cannot start" : "keeps failing";
    const fix = failing === undefined ? "a corrected version with --force" : "a corrected version";
    throw new Error(
      `the new version ${what}: ${this.#reason || failing?.reason}\nThe scheduler keeps trying. Deploy ${fix}, or run ${rollbackCommand(this.#sent)}.`,
    );
  }

  async #show({ currentActions, currentStep, steps }: DeploymentView): Promise<void> {
    const versions = new Map(this.services.map((id) => [id, this.#sent.version]));
    const all = [...(await fetchProgress(this.#client, versions)).values()];
    this.#done = all.reduce((sum, each) => sum + each.done, 0);
    const total = all.reduce((sum, each) => sum + each.total, 0);
    const names = [...new Set(currentActions.map(({ app, pod }) => app ?? pod))].join(", ");
    // A step that only has start actions launches nothing and completes at once, so it does not count.
    const counted = steps.filter(({ actions }) => actions.some(({ action }) => !action.startsWith("Start")));
    const reached = counted.filter((each) => steps.indexOf(each) < currentStep).length;
    const step = counted.length > 1 ? ` (step ${reached} of ${counted.length})` : "";
    if (total > 0) this.#bar.update(this.#done, total, `${names}${step}`);
  }

  /** Prints the cause when the deployment makes no progress. */
  async #explain({ currentActions, currentStep, isStopping }: DeploymentView): Promise<void> {
    const now = `${currentStep} ${this.#done}`;
    if (now !== this.#lastProgress) {
      this.#reasonAtMs = performance.now() + REASON_POLL_MS;
      this.#hopelessSinceMs = undefined;
    }
    this.#lastProgress = now;
    if (performance.now() < this.#reasonAtMs) return;
    const ids = new Set(currentActions.flatMap(({ app, pod }) => app ?? pod ?? []));
    const found = await Promise.all([...ids].map((search) => fetchDiagnoses(this.#masters, { search })));
    const diagnoses = found.flatMap((each) => each.find(({ kind }) => kind === "service") ?? []);
    this.#reasonAtMs = performance.now() + REASON_POLL_MS;
    const isHopeless = isStopping !== true && diagnoses.some(({ causes }) => causes.some(isPermanent));
    this.#hopelessSinceMs = isHopeless ? (this.#hopelessSinceMs ?? performance.now()) : undefined;
    const lines = diagnoses.flatMap((each) =>
      causesLineOf(each) ? `${each.name}: ${causesLineOf(each)}` : [],
    );
    const text = lines.join("; ") || (isStopping === true ? "old instances are still stopping" : "");
    // Compare without the count of restarts, so that each crash does not print the same cause again.
    const cause = text.replaceAll(/; \d+ restarts?(; next attempt at \S+)?/g, "");
    if (text === "" || cause === this.#reason) return;
    this.#reason = cause;
    this.#bar.end();
    printNotice(`waiting: ${text}`);
  }
}

function isUnfinished({ status }: Outcome): boolean {
  return status === "running" || status === "paused" || status === "failing";
}
