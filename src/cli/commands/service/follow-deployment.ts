// Waits for the outcome of a change, rolls it back after `--rollback-after`, and prints the result.

import type { DeploymentResult } from "../../../frameworks/services/api/responses.ts";
import { type CanaryStatus, canaryLines } from "../../../frameworks/services/canary-status.ts";
import type { DeploymentView } from "../../../host/definitions/service-types.ts";
import { EXIT } from "../../../host/exit-codes.ts";
import type { ServicesClient } from "../../client/services.ts";
import type { ServiceFlags } from "../../flags/client-settings.ts";
import { parseSeconds } from "../../flags/health-flags.ts";
import type { FlagsOf, Setting } from "../../flags/settings.ts";
import { print, printJson, printNotice } from "../../output/terminal.ts";
import { fetchCanaries } from "./canaries.ts";
import { DeploymentFollower } from "./following/follower.ts";
import { rollbackCommand, type SentChange } from "./following/outcomes.ts";
import { awaitBackends } from "./hosts.ts";
import { undefinedIfNotFound } from "./progress.ts";

const MS_PER_SECOND = 1_000;

export const forceSetting = {
  flags: "--force",
  description: "cancel conflicting deployments",
} as const satisfies Setting;

export const followSettings = [
  { flags: "-d, --detach", description: "return without waiting for the deployment to complete" },
  {
    flags: "--rollback-after <time>",
    description: "roll back and exit with code 1 if the deployment takes longer than this, such as 5m",
    parse: parseSeconds,
  },
  forceSetting,
] as const satisfies readonly Setting[];

/** `rollbackAfter` is in seconds. */
export type FollowFlags = FlagsOf<typeof followSettings> & ServiceFlags;

/**
 * @param endsAt returns the canaries at which the wait ends, or none to keep waiting
 * @returns the canaries for whose promotion the deployment has paused, or none if it has completed
 * @throws Error unless the version that the command has sent serves, or is paused at its canaries
 */
export async function followDeployment(
  client: ServicesClient,
  deployed: SentChange,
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
    const isDone = await follower.waitUntilDone(seconds * MS_PER_SECOND, async (view) => {
      paused = await endsAt(view);
      return paused.length === 0 && refusalIn(view) === undefined;
    });
    const refusal = isDone ? refusalIn(follower.current) : undefined;
    if (isDone && refusal === undefined) return paused;
    // A rollback would stop what the deployment has started.
    if (refusal !== undefined && follower.hasOtherWork && flags.rollbackAfter === undefined)
      throw new Error(
        `${refusal}. The deployment goes on once that is fixed; ${rollbackCommand(deployed)} ends it`,
      );
    const names = follower.services.length > 1 ? ` ${follower.services.join(", ")}` : "";
    printNotice(`${refusal ?? "the deployment timed out"}; rolling back${names}`);
    const rollback = await undefinedIfNotFound(
      client.send<DeploymentResult>("DELETE", `/v2/deployments/${follower.current?.id}`),
    );
    // The deployment has ended since the last poll, so its record decides.
    if (rollback === undefined) return await followDeployment(client, deployed, flags, endsAt);
    await new DeploymentFollower(client, rollback, flags.master).waitUntilDone();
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
  const all = isPaused === true ? await fetchCanaries(client) : [];
  return all.filter((each) => each.deploymentId === id && each.isPaused);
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
  const canaries = await followDeployment(client, { ...deployed, service: id }, flags, endsAt);
  const isWaiting = canaries.length > 0 && (await fetchWaiting(client)).has(id);
  const isCanary = endsAt === undefined && canaries.some(({ service }) => service === id);
  if (flags.detach !== true && canaries.length === 0) await awaitBackends(client, [id]);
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
  await new DeploymentFollower(client, { ...deployed, isDeletion: true }, flags.master).waitUntilDone(
    undefined,
    isStopping,
  );
}
