// Checks that applied services serve. An unchanged definition starts no deployment, so its success says nothing about that.

import type { DeploymentResult } from "../../../frameworks/services/api/responses.ts";
import type { CanaryStatus } from "../../../frameworks/services/canary-status.ts";
import type { RunSpec } from "../../../frameworks/services/model.ts";
import { type ServicePlan, unchangedSpecs } from "../../../host/definitions/service-plan.ts";
import { partition } from "../../../kernel/lists.ts";
import type { ServicesClient } from "../../client/services.ts";
import type { HostFlags } from "../../flags/host-flags.ts";
import { printNotice } from "../../output/terminal.ts";
import { fetchDiagnoses } from "../explain/diagnosis.ts";
import type { FollowFlags } from "./follow-deployment.ts";
import { healthNotices } from "./health-notices.ts";
import { awaitBackends, awaitSites, fetchSites, hasNewRoutes } from "./hosts.ts";

export interface VerifyFlags extends FollowFlags, HostFlags {
  readonly dryRun?: boolean;
  /** Only for apps: restart them with the images that their tags point to now. */
  readonly pull?: boolean;
}

export interface Deployed {
  readonly deployments: readonly DeploymentResult[];
  /** Those at which a deployment has paused. */
  readonly canaries: readonly CanaryStatus[];
  /** The unchanged services whose rollout the command has followed. */
  readonly joined?: readonly string[];
}

/** @throws Error if an unchanged service is down, or a site is not served */
export async function verifyServices(
  client: ServicesClient,
  plan: ServicePlan,
  { joined = [], canaries }: Deployed,
  flags: VerifyFlags,
): Promise<void> {
  if (flags.dryRun === true) return;
  const { current, changed } = plan;
  const unchanged = unchangedSpecs(plan);
  const settled = unchanged.filter(({ definition }) => !joined.includes(definition.id));
  if (flags.pull !== true && settled.length > 0) await requireHealthy(client, settled, flags);
  if (flags.detach === true || canaries.length > 0) return;
  const routed = [...changed, ...unchanged]
    .map(({ definition }) => definition)
    .filter(({ labels }) => flags.host || hasNewRoutes({}, labels));
  const ids = routed.map(({ id }) => id);
  const isNew = routed.some(
    ({ id, labels }) => flags.host || hasNewRoutes(current.desired.specs.get(id)?.definition.labels, labels),
  );
  if (isNew || (await hasUnservedSite(client, ids))) await awaitSites(client, ids, flags);
  else if (changed.length > 0) await awaitBackends(client, ids);
}

async function requireHealthy(
  client: ServicesClient,
  specs: readonly RunSpec[],
  flags: VerifyFlags,
): Promise<void> {
  const notices = await healthNotices(client, specs, await fetchDiagnoses(flags.master));
  const [down, others] = partition(notices, ({ isDown }) => isDown && flags.detach !== true);
  for (const { text } of others) printNotice(text);
  if (down.length > 0) throw new Error(down.map(({ text }) => text).join("\n"));
}

/** Routes that have not changed are loaded already, so one look is enough. */
async function hasUnservedSite(client: ServicesClient, ids: readonly string[]): Promise<boolean> {
  if (ids.length === 0) return false;
  const { sites, hasIngress, loadedAt } = await fetchSites(client, ids);
  const problems = sites.flatMap(({ id, problems }) => (ids.includes(id) ? problems : []));
  return (hasIngress && loadedAt === 0) || problems.some(({ severity }) => severity !== "warning");
}
