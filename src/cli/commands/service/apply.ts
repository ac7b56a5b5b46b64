// `tepui service apply`. Other commands also change the desired state through `applyItems`. Definitions are validated
// before anything is sent.

import type { Command } from "commander";
import { type CanaryStatus, canaryLines } from "../../../frameworks/services/canary-status.ts";
import { instanceCountOf } from "../../../frameworks/services/core/run-spec.ts";
import type { RunSpec } from "../../../frameworks/services/model.ts";
import { describeInstance } from "../../../frameworks/services/placement/demand.ts";
import type { Removals } from "../../../host/definitions/client.ts";
import { type DefinitionItem, readDefinitions } from "../../../host/definitions/definition-files.ts";
import { checkClaims, formatIgnored, type Preview, previewLines } from "../../../host/definitions/preview.ts";
import { qualifyDefinition } from "../../../host/definitions/relative-names.ts";
import {
  keptText,
  planServices,
  type ServicePlan,
  sendServices,
  unchangedSpecs,
} from "../../../host/definitions/service-plan.ts";
import type { DeploymentView } from "../../../host/definitions/service-types.ts";
import { pushAll } from "../../../kernel/lists.ts";
import { createServicesClient, type ServicesClient } from "../../client/services.ts";
import { jsonSetting, serviceSettings } from "../../flags/client-settings.ts";
import { dropVolumesSetting, type FileFlags, withFiles } from "../../flags/definition-files.ts";
import { type Setting, withSettings } from "../../flags/settings.ts";
import { type CommandResult, printNotice, printResult } from "../../output/terminal.ts";
import { warnOfNeverFitting } from "../explain/never-fits.ts";
import { fetchWaiting, followDeployment, followSettings } from "./follow-deployment.ts";
import { fetchOutcomes, type SentChange } from "./following/outcomes.ts";
import { warnOfNamelessMembers } from "./members.ts";
import { fetchProgress, versionsOf } from "./progress.ts";
import { type Deployed, type VerifyFlags, verifyServices } from "./verify.ts";
import { checkServiceDrivers, namedVolumeNotices, reportRetainedVolumes } from "./volumes.ts";

export type ApplyFlags = Removals & VerifyFlags;

export interface Warnings {
  /** The fields for `--json`. */
  readonly warnings: object;
}

export const NOT_DEPLOYED: Deployed = { deployments: [], canaries: [] };

export const applySettings: readonly Setting[] = [
  { flags: "--dry-run", description: "show the changes without applying them" },
  { flags: "--prune", description: "delete the apps and groups that a group in the files omits" },
  dropVolumesSetting,
  ...followSettings,
  ...serviceSettings,
  jsonSetting,
];

export function addApply(parent: Command): void {
  const command = parent
    .command("apply")
    .description("create or update the apps, pods and groups defined in JSON or YAML files");
  withSettings(withFiles(command), applySettings).action(
    async (files: readonly string[], flags: ApplyFlags & FileFlags) => {
      const items = (await readDefinitions(files, flags.set)).map((item) => qualifyDefinition(item, flags));
      await applyItems(items, flags);
    },
  );
}

export async function applyItems(items: readonly DefinitionItem[], flags: ApplyFlags): Promise<void> {
  const client = await createServicesClient(flags);
  const plan = await prepareServices(client, items, flags);
  const deployed = flags.dryRun === true ? NOT_DEPLOYED : await deployServices(client, plan, flags);
  const result = await reportServices(client, plan, deployed, flags);
  await verifyServices(client, plan, deployed, flags);
  printResult(flags, result.json, result.lines);
}

/** Changes nothing, and prints the warnings. @throws Error if a definition is invalid */
export async function prepareServices(
  client: ServicesClient,
  items: readonly DefinitionItem[],
  flags: ApplyFlags,
): Promise<ServicePlan & Warnings> {
  const plan = await planServices(client, items, flags);
  const { current, preview, changed, kept } = plan;
  if (kept.length > 0) printNotice(keptText(kept));
  for (const spec of changed) await checkServiceDrivers(spec, flags);
  const warnings = await warnOfNeverFitting(
    flags.master,
    changed
      .filter((spec) => instanceCountOf(spec) > 0)
      .map((spec) => [spec.definition.id, describeInstance(spec, undefined)]),
    flags.dryRun,
  );
  for (const spec of changed) if (!current.desired.specs.has(spec.definition.id)) warnOfNamelessMembers(spec);
  if (flags.dryRun === true) await checkClaims(client, current.desired, plan.after);
  else for (const each of preview.ignored) printNotice(formatIgnored(each).slice(2));
  return { ...plan, warnings };
}

/** Sends the services without a release, and follows their deployments. */
export async function deployServices(
  client: ServicesClient,
  plan: ServicePlan,
  flags: ApplyFlags,
): Promise<Deployed> {
  const { resolved, preview } = plan;
  const deployments =
    preview.changes.length === 0 && flags.pull !== true ? [] : await sendServices(client, resolved, flags);
  if (resolved.some(({ place }) => place === "--name")) reportDropped(preview);
  const followed: CanaryStatus[] = [];
  const joined =
    flags.pull === true || flags.detach === true ? [] : await rolloutsOf(client, unchangedSpecs(plan));
  for (const sent of [...deployments, ...joined])
    pushAll(followed, await followDeployment(client, sent, flags));
  const canaries = [...new Map(followed.map((each) => [each.service, each])).values()];
  return { deployments, canaries, joined: joined.flatMap(({ service }) => service ?? []) };
}

export async function reportServices(
  client: ServicesClient,
  { current, preview, warnings }: ServicePlan & Warnings,
  { deployments, canaries }: Deployed,
  flags: ApplyFlags,
): Promise<CommandResult> {
  if (flags.dryRun === true) return { json: { ...preview, ...warnings }, lines: previewLines(preview) };
  const deleted = preview.changes.flatMap(({ id, kind }) => (kind === "deleted" ? id : []));
  await reportRetainedVolumes(client, deleted);
  for (const notice of namedVolumeNotices(current.desired, deleted)) printNotice(notice);
  const json = { ...preview, ...warnings, deployments, ...(canaries.length > 0 && { canaries }) };
  if (flags.detach === true) return { json, lines: deployments.map(({ deploymentId }) => deploymentId) };
  if (canaries.length > 0) return { json, lines: await pausedLines(client, preview, canaries) };
  return { json, lines: resultLines(preview, flags.pull === true) };
}

/** The unchanged services whose version another command is still rolling out, or has stopped rolling out. */
async function rolloutsOf(
  client: ServicesClient,
  unchanged: readonly RunSpec[],
): Promise<readonly SentChange[]> {
  if (unchanged.length === 0) return [];
  const deployments = await client.get<readonly DeploymentView[]>("/v2/deployments");
  const deploying = new Set(deployments.flatMap((each) => [...each.affectedApps, ...each.affectedPods]));
  const progress = await fetchProgress(client, versionsOf(unchanged));
  const rollouts: SentChange[] = [];
  for (const [service, version] of versionsOf(unchanged)) {
    if (!deploying.has(service) && progress.get(service)?.done === progress.get(service)?.total) continue;
    const sent = { deploymentId: "", version, service };
    const [outcome] = await fetchOutcomes(client, sent);
    if (outcome !== undefined && outcome.status !== "finished") rollouts.push(sent);
  }
  return rollouts;
}

/** `run` replaces the whole definition. Values are not printed: a variable may hold a password. */
function reportDropped({ changes }: Preview): void {
  const isEmpty = (value: unknown) => value === undefined || (Array.isArray(value) && value.length === 0);
  for (const { id, fields } of changes) {
    const dropped = fields.filter(({ before, after }) => !isEmpty(before) && isEmpty(after));
    const names = dropped.map(({ field }) => field).filter((field) => field !== "cmd" && field !== "args");
    if (names.length === 0) continue;
    printNotice(`${id} loses ${names.join(", ")}; use tepui service update to change only specific fields`);
  }
}

function resultLines({ changes }: Preview, isRestarted: boolean): readonly string[] {
  if (changes.length === 0) return [isRestarted ? "restarted with the current image" : "no changes"];
  const labels = { new: "is running", changed: "is updated", deleted: "is deleted" };
  return changes.map(({ id, kind }) => `${id} ${labels[kind]}`);
}

async function pausedLines(
  client: ServicesClient,
  preview: Preview,
  canaries: readonly CanaryStatus[],
): Promise<readonly string[]> {
  const later = await fetchWaiting(client);
  const lines = preview.changes
    .filter(({ id }) => canaries.every(({ service }) => service !== id))
    .flatMap((change) =>
      later.has(change.id)
        ? `${change.id} waits for the promotion`
        : resultLines({ ...preview, changes: [change] }, true),
    );
  return [...lines, ...canaries.flatMap(canaryLines)];
}
