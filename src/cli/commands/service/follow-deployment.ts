// Follows a deployment until it completes, with a progress bar and the reasons for any delay.

import { setTimeout as sleep } from "node:timers/promises";
import { causeLine } from "../../../explain/causes/format.ts";
import { type CanaryStatus, canaryLines } from "../../../frameworks/services/canary-status.ts";
import type { DeploymentResult, DeploymentView } from "../../../host/definitions/service-types.ts";
import { EXIT } from "../../../host/exit-codes.ts";
import type { ServicesClient } from "../../client/services.ts";
import type { ServiceFlags } from "../../flags/client-settings.ts";
import { parseSeconds } from "../../flags/health-flags.ts";
import type { Setting } from "../../flags/settings.ts";
import { createProgressBar, type ProgressBar } from "../../output/progress-bar.ts";
import { print, printJson, printNotice } from "../../output/terminal.ts";
import { fetchCausesLine, fetchDiagnoses } from "../explain/diagnosis.ts";
import { fetchCanaries } from "./canaries.ts";
import { fetchProgress, type Progress } from "./progress.ts";

const MS_PER_SECOND = 1_000;
const POLL_MS = 300;
/** Time without progress before the cause is printed, and the interval between later checks. */
const REASON_POLL_MS = 2_000;
/** Grace period for restarting an instance that exits just as its deployment completes. */
const RESTART_GRACE_MS = 5_000;

export const forceSetting: Setting = { flags: "--force", description: "cancel conflicting deployments" };

export const followSettings: readonly Setting[] = [
  { flags: "-d, --detach", description: "return without waiting for the deployment to complete" },
  {
    flags: "--rollback-after <time>",
    description: "roll back and exit with code 1 if the deployment takes longer than this, such as 5m",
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

/**
 * @param endsAt returns the canaries at which the wait ends, or none to keep waiting
 * @returns the canaries for whose promotion the deployment has paused, or none if it has completed
 * @throws Error if the deployment was superseded or rolled back
 */
export async function followDeployment(
  client: ServicesClient,
  deployed: DeploymentResult,
  flags: FollowFlags,
  endsAt = (view: DeploymentView) => pausedCanaries(client, view),
): Promise<readonly CanaryStatus[]> {
  if (flags.detach === true) return [];
  const onInterrupt = (): void => {
    printNotice("the deployment continues in the background; check its progress with tepui service ls");
    process.exit(EXIT.interrupted);
  };
  process.once("SIGINT", onInterrupt);
  try {
    const seconds = flags.rollbackAfter ?? Number.POSITIVE_INFINITY;
    const follower = new DeploymentFollower(client, deployed, flags.master);
    let paused: readonly CanaryStatus[] = [];
    const isDone = await follower.waitUntilDone(seconds, async (view) => {
      paused = await endsAt(view);
      return paused.length === 0 && refusalIn(view) === undefined;
    });
    const refusal = isDone ? refusalIn(follower.last) : undefined;
    if (isDone && refusal === undefined) return paused;
    // A rollback would stop what the deployment has started.
    if (refusal !== undefined && follower.hasOtherWork && flags.rollbackAfter === undefined)
      throw new Error(
        `${refusal}. The deployment goes on once that is fixed; tepui service rollback ends it`,
      );
    const names = follower.services.length > 1 ? ` ${follower.services.join(", ")}` : "";
    printNotice(`${refusal ?? "the deployment timed out"}; rolling back${names}`);
    const rollback = await client.send<DeploymentResult>(
      "DELETE",
      `/v2/deployments/${deployed.deploymentId}`,
    );
    await new DeploymentFollower(client, rollback, flags.master).waitUntilDone(Number.POSITIVE_INFINITY);
    throw new Error(
      `the deployment ${refusal === undefined ? "did not complete in time" : "was refused"} and was rolled back`,
    );
  } finally {
    process.removeListener("SIGINT", onInterrupt);
  }
}

export async function pausedCanaries(
  client: ServicesClient,
  { id, isPaused }: DeploymentView,
): Promise<readonly CanaryStatus[]> {
  const all = isPaused === true ? await fetchCanaries(client) : undefined;
  return all?.filter((each) => each.deploymentId === id && each.isPaused) ?? [];
}

/** @param lines the result of a deployment that the command has waited for */
export function reportDeployment(
  deployed: DeploymentResult,
  flags: FollowFlags,
  lines: readonly string[],
  canaries: readonly CanaryStatus[] = [],
): void {
  if (flags.json === true) printJson({ ...deployed, ...(canaries.length > 0 && { canaries }) });
  else print(flags.detach === true ? deployed.deploymentId : [...lines, ...canaries.flatMap(canaryLines)]);
}

/** The services in the later steps of a paused deployment have not changed yet. */
export async function fetchWaiting(client: ServicesClient): Promise<ReadonlySet<string | undefined>> {
  const deployments = await client.get<readonly DeploymentView[]>("/v2/deployments");
  const actions = deployments.flatMap(({ steps, currentStep }) =>
    steps.slice(currentStep).flatMap((step) => step.actions),
  );
  return new Set(actions.map(({ app, pod }) => app ?? pod));
}

/** Waits for the deployment of a service. Prints what has become of it, and the next steps if the deployment pauses. */
export async function finishDeployment(
  client: ServicesClient,
  deployed: DeploymentResult,
  flags: FollowFlags,
  { id, done, endsAt }: Change,
): Promise<void> {
  const canaries = await followDeployment(client, deployed, flags, endsAt);
  const isWaiting = canaries.length > 0 && (await fetchWaiting(client)).has(id);
  const isCanary = endsAt === undefined && canaries.some(({ service }) => service === id);
  const lines = isWaiting ? [`${id} waits for the promotion`] : isCanary ? [] : [`${id} is ${done}`];
  reportDeployment(deployed, flags, lines, canaries);
}

interface Change {
  readonly id: string;
  /** Completes "is". */
  readonly done: string;
  /** Set if the change is done although the service still has canaries. See `followDeployment`. */
  readonly endsAt?: ((view: DeploymentView) => Promise<readonly CanaryStatus[]>) | undefined;
}

function refusalIn(deployment: DeploymentView | undefined): string | undefined {
  const hold = deployment?.held?.find(({ isRefused }) => isRefused);
  return (
    hold && `the new version of ${hold.id} cannot start, so its old instances keep running. ${hold.reason}`
  );
}

/**
 * Waits only for the steps of a deletion that stop services. A deletion can take over another service's unfinished
 * deployment, whose steps come later.
 */
export async function waitUntilStopped(
  client: ServicesClient,
  deployed: DeploymentResult,
  flags: FollowFlags,
): Promise<void> {
  const isStopping = ({ currentActions }: DeploymentView) =>
    currentActions.some(({ action }) => action.startsWith("Stop"));
  await new DeploymentFollower(client, deployed, flags.master).waitUntilDone(
    Number.POSITIVE_INFINITY,
    isStopping,
  );
}

class DeploymentFollower {
  readonly #client: ServicesClient;
  readonly #deployed: DeploymentResult;
  readonly #masters: readonly string[];
  readonly #bar: ProgressBar = createProgressBar(process.stderr);
  #last: DeploymentView | undefined;
  #unlisted = false;
  #done = 0;
  #lastProgress = "";
  #reason = "";
  #reasonAtMs = performance.now() + REASON_POLL_MS;
  #unlistedAtMs: number | undefined;

  constructor(client: ServicesClient, deployed: DeploymentResult, masters: readonly string[]) {
    this.#client = client;
    this.#deployed = deployed;
    this.#masters = masters;
  }

  /** The deployment while it is listed. */
  get last(): DeploymentView | undefined {
    return this.#unlisted ? undefined : this.#last;
  }

  get services(): readonly string[] {
    return [...(this.#last?.affectedApps ?? []), ...(this.#last?.affectedPods ?? [])];
  }

  /** Whether the deployment has other services, or new instances that run. */
  get hasOtherWork(): boolean {
    return this.#done > 0 || this.services.length > 1;
  }

  /** @param isAwaited returns false for a step that need not be waited for @returns false on timeout */
  async waitUntilDone(
    seconds: number,
    isAwaited = (_: DeploymentView): boolean | Promise<boolean> => true,
  ): Promise<boolean> {
    const deadlineMs = performance.now() + seconds * MS_PER_SECOND;
    try {
      for (;;) {
        const current = await this.#current();
        if (current !== undefined && !(await isAwaited(current))) return true;
        const progress = await this.#show(current ?? this.#last);
        this.#done = progress.done;
        if (current === undefined && (await this.#isComplete(progress))) return true;
        if (performance.now() > deadlineMs) return false;
        if (current !== undefined) await this.#explain(current, progress.done);
        await sleep(POLL_MS);
      }
    } finally {
      this.#bar.end();
    }
  }

  /** Called once the deployment is no longer listed. @throws Error if it did not complete */
  async #isComplete({ done, total, version = "" }: Progress): Promise<boolean> {
    const running = `${done} of ${total} instances running`;
    if (done < total && version > this.#deployed.version)
      throw new Error(`the deployment was superseded with ${running}`);
    const hasFailed = await this.#warn();
    if (done >= total || hasFailed) return true;
    this.#unlistedAtMs ??= performance.now();
    if (performance.now() < this.#unlistedAtMs + RESTART_GRACE_MS) return false;
    throw new Error(`the deployment was canceled with ${running}`);
  }

  /**
   * Warns about instances that exit immediately. Without a health check, the deployment completes as soon as they
   * start.
   */
  async #warn(): Promise<boolean> {
    const apps = this.#last?.affectedApps ?? [];
    const diagnoses = await Promise.all(apps.map((search) => fetchDiagnoses(this.#masters, { search })));
    const lines = diagnoses
      .flat()
      .flatMap(({ name, causes }) =>
        causes.filter((cause) => "task" in cause).map((cause) => `${name}: ${causeLine(cause)}`),
      );
    if (lines.length > 0) this.#bar.end();
    for (const line of lines) printNotice(line);
    return lines.length > 0;
  }

  async #current(): Promise<DeploymentView | undefined> {
    const all = await this.#client.get<readonly DeploymentView[]>("/v2/deployments");
    const current = all.find(({ id }) => id === this.#deployed.deploymentId);
    this.#unlisted = current === undefined;
    this.#last = current ?? this.#last;
    return current;
  }

  async #show(deployment: DeploymentView | undefined): Promise<Progress> {
    if (deployment === undefined) return { done: 0, total: 0 };
    const { affectedApps, affectedPods, currentActions, currentStep, steps } = deployment;
    const all = await Promise.all(
      [...affectedApps, ...affectedPods].map((id) => fetchProgress(this.#client, id, this.#deployed.version)),
    );
    const done = all.reduce((sum, each) => sum + each.done, 0);
    const total = all.reduce((sum, each) => sum + each.total, 0);
    const version = all.reduce((newest, { version = "" }) => (version > newest ? version : newest), "");
    const names = [...new Set(currentActions.map(({ app, pod }) => app ?? pod))].join(", ");
    // A step that only has start actions launches nothing and completes at once, so it does not count.
    const counted = steps.filter(({ actions }) => actions.some(({ action }) => !action.startsWith("Start")));
    const reached = counted.filter((each) => steps.indexOf(each) < currentStep).length;
    const step = counted.length > 1 ? ` (step ${reached} of ${counted.length})` : "";
    if (total > 0) this.#bar.update(done, total, `${names}${step}`);
    return { done, total, version };
  }

  /** Prints the cause when the deployment makes no progress. */
  async #explain({ currentActions, currentStep }: DeploymentView, done: number): Promise<void> {
    const now = `${currentStep} ${done}`;
    if (now !== this.#lastProgress) this.#reasonAtMs = performance.now() + REASON_POLL_MS;
    this.#lastProgress = now;
    if (performance.now() < this.#reasonAtMs) return;
    const ids = new Set(currentActions.flatMap(({ app, pod }) => app ?? pod ?? []));
    const reasons = await Promise.all([...ids].map((id) => fetchCausesLine(this.#masters, "service", id)));
    const reason = [...ids].flatMap((id, at) => (reasons[at] === undefined ? [] : [`${id}: ${reasons[at]}`]));
    this.#reasonAtMs = performance.now() + REASON_POLL_MS;
    const text = reason.join("; ");
    // Another restart is not a new cause.
    const cause = text.replaceAll(/; \d+ restarts?(; next attempt at \S+)?/g, "");
    if (text === "" || cause === this.#reason) return;
    this.#reason = cause;
    this.#bar.end();
    printNotice(`waiting: ${text}`);
  }
}
