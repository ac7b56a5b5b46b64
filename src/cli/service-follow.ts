// A deployment as it goes on, until all that it changes runs as it shall: a bar, and what it waits for.
import { setTimeout as sleep } from "node:timers/promises";
import { causeLine } from "../frameworks/diagnosis/text.ts";
import { EXIT } from "../host/exit-codes.ts";
import type { ServicesClient } from "./client/services.ts";
import type { ServiceFlags } from "./client/settings.ts";
import { causesLine, fetchDiagnoses } from "./diagnosis.ts";
import { createProgressBar, type ProgressBar } from "./progress-bar.ts";
import { parseSeconds } from "./run-health.ts";
import { type Progress, progressOf } from "./service-progress.ts";
import type { Deployed, DeploymentShown } from "./service-shapes.ts";
import type { Setting } from "./settings.ts";
import { tell } from "./terminal.ts";

const MS_PER_SECOND = 1_000;
const POLL_MS = 300;
/** Without progress, until the reason is worth a word, and between two looks for another one. */
const REASON_MS = 2_000;
/** An instance that ends just when its deployment does is started again. */
const REST_MS = 5_000;

export const forceSetting: Setting = { flags: "--force", description: "end deployments that are in the way" };

export const followSettings: readonly Setting[] = [
  { flags: "-d, --detach", description: "do not wait until all instances run" },
  {
    flags: "--rollback-after <time>",
    description: "lead back to what was there before if it takes longer, as in 5m; the exit code is 1 then",
    parse: parseSeconds,
  },
  forceSetting,
];

export interface FollowFlags extends ServiceFlags {
  readonly detach?: boolean;
  /** Seconds. */
  readonly rollbackAfter?: number;
  readonly force?: boolean;
}

/** @throws Error if another change took its place, or it was led back */
export async function follow(client: ServicesClient, deployed: Deployed, flags: FollowFlags): Promise<void> {
  if (flags.detach === true) return;
  const leave = (): void => {
    tell("the deployment goes on; tepui service ls shows how far it is");
    process.exit(EXIT.interrupted);
  };
  process.once("SIGINT", leave);
  try {
    const seconds = flags.rollbackAfter ?? Number.POSITIVE_INFINITY;
    const isDone = await new DeploymentView(client, deployed, flags.master).untilDone(seconds);
    if (isDone) return;
    tell("it takes too long: leading back");
    const back = await client.send<Deployed>("DELETE", `/v2/deployments/${deployed.deploymentId}`);
    await new DeploymentView(client, back, flags.master).untilDone(Number.POSITIVE_INFINITY);
    throw new Error("the change did not succeed in time; what was there before runs again");
  } finally {
    process.removeListener("SIGINT", leave);
  }
}

/**
 * Waits for the first step of a deletion, which stops the services. Later steps belong to other services, whose unfinished
 * deployment the deletion took over.
 */
export async function untilStopped(
  client: ServicesClient,
  deployed: Deployed,
  flags: FollowFlags,
): Promise<void> {
  const isStopping = ({ currentActions }: DeploymentShown) =>
    currentActions.some(({ action }) => action.startsWith("Stop"));
  await new DeploymentView(client, deployed, flags.master).untilDone(Number.POSITIVE_INFINITY, isStopping);
}

class DeploymentView {
  readonly #client: ServicesClient;
  readonly #deployed: Deployed;
  readonly #masters: readonly string[];
  readonly #bar: ProgressBar = createProgressBar(process.stderr);
  #last: DeploymentShown | undefined;
  #seen = "";
  #reason = "";
  #reasonAtMs = performance.now() + REASON_MS;
  #overAtMs: number | undefined;

  constructor(client: ServicesClient, deployed: Deployed, masters: readonly string[]) {
    this.#client = client;
    this.#deployed = deployed;
    this.#masters = masters;
  }

  /** @param isAwaited false for a step that the caller does not wait for @returns false when it takes longer than so many seconds */
  async untilDone(seconds: number, isAwaited = (_: DeploymentShown) => true): Promise<boolean> {
    const deadlineMs = performance.now() + seconds * MS_PER_SECOND;
    try {
      for (;;) {
        const current = await this.#current();
        if (current !== undefined && !isAwaited(current)) return true;
        const progress = await this.#show(current ?? this.#last);
        if (current === undefined && (await this.#isOver(progress))) return true;
        if (performance.now() > deadlineMs) return false;
        if (current !== undefined) await this.#explain(current, progress.done);
        await sleep(POLL_MS);
      }
    } finally {
      this.#bar.end();
    }
  }

  /** There is no such deployment any more. @throws Error if it has not reached its end */
  async #isOver({ done, total, version = "" }: Progress): Promise<boolean> {
    const ran = `${done} of ${total} instances ran`;
    if (done < total && version > this.#deployed.version)
      throw new Error(`another change took its place when ${ran}`);
    const hasFailed = await this.#warn();
    if (done >= total || hasFailed) return true;
    this.#overAtMs ??= performance.now();
    if (performance.now() < this.#overAtMs + REST_MS) return false;
    throw new Error(`the deployment was ended when ${ran}`);
  }

  /** Without a health check it is enough to have begun: what ends at once is worth a word. */
  async #warn(): Promise<boolean> {
    const apps = this.#last?.affectedApps ?? [];
    const diagnoses = await Promise.all(apps.map((search) => fetchDiagnoses(this.#masters, { search })));
    const lines = diagnoses
      .flat()
      .flatMap(({ name, causes }) =>
        causes.filter((cause) => "task" in cause).map((cause) => `${name}: ${causeLine(cause)}`),
      );
    if (lines.length > 0) this.#bar.end();
    for (const line of lines) tell(line);
    return lines.length > 0;
  }

  async #current(): Promise<DeploymentShown | undefined> {
    const all = await this.#client.get<readonly DeploymentShown[]>("/v2/deployments");
    const current = all.find(({ id }) => id === this.#deployed.deploymentId);
    this.#last = current ?? this.#last;
    return current;
  }

  async #show(deployment: DeploymentShown | undefined): Promise<Progress> {
    if (deployment === undefined) return { done: 0, total: 0 };
    const { affectedApps, affectedPods, currentActions, currentStep, totalSteps } = deployment;
    const all = await Promise.all(
      [...affectedApps, ...affectedPods].map((id) => progressOf(this.#client, id, this.#deployed.version)),
    );
    const done = all.reduce((sum, each) => sum + each.done, 0);
    const total = all.reduce((sum, each) => sum + each.total, 0);
    const [version = ""] = all
      .map((each) => each.version ?? "")
      .sort()
      .reverse();
    const names = [...new Set(currentActions.map(({ app, pod }) => app ?? pod))].join(", ");
    const step = totalSteps > 1 ? ` (step ${currentStep} of ${totalSteps})` : "";
    if (total > 0) this.#bar.update(done, total, `${names}${step}`);
    return { done, total, version };
  }

  /** What it waits for, once it stands still. */
  async #explain({ currentActions, currentStep }: DeploymentShown, done: number): Promise<void> {
    const now = `${currentStep} ${done}`;
    if (now !== this.#seen) this.#reasonAtMs = performance.now() + REASON_MS;
    this.#seen = now;
    if (performance.now() < this.#reasonAtMs) return;
    const ids = new Set(currentActions.flatMap(({ app, pod }) => app ?? pod ?? []));
    const reasons = await Promise.all([...ids].map((id) => causesLine(this.#masters, "service", id)));
    const reason = [...ids].flatMap((id, at) => (reasons[at] === undefined ? [] : [`${id}: ${reasons[at]}`]));
    this.#reasonAtMs = performance.now() + REASON_MS;
    const text = reason.join("; ");
    // Another restart is not a new cause.
    const news = text.replaceAll(/; \d+ restarts?(; next attempt at \S+)?/g, "");
    if (text === "" || news === this.#reason) return;
    this.#reason = news;
    this.#bar.end();
    tell(`waiting: ${text}`);
  }
}
