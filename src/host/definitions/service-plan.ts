// Compares definitions of apps, pods and groups with the deployed ones, and sends them.
import type { DeploymentResult } from "../../frameworks/services/api/responses.ts";
import type { DesiredState, RunSpec } from "../../frameworks/services/model.ts";
import { absolutePath } from "../../frameworks/shared/definitions/paths.ts";
import { type Removals, type ServicesClient, strictQuery } from "./client.ts";
import { definedIds } from "./defined-ids.ts";
import type { DefinitionItem } from "./definition-files.ts";
import { type CurrentDefinitions, fetchCurrentDefinitions, previewChanges, prunableIds } from "./preview.ts";
import type { DeploymentView } from "./service-types.ts";

export type ServicePlan = Awaited<ReturnType<typeof planServices>>;

/** @throws MultiError with all validation errors */
export async function planServices(
  client: ServicesClient,
  items: readonly DefinitionItem[],
  removals: Removals,
) {
  const current = await fetchCurrentDefinitions(client);
  const resolved = items.map((item) => withInstances(item, current.desired));
  const { after, ...preview } = previewChanges(resolved, current, removals);
  const kept = keptIds(resolved, current, after, removals);
  const changed = preview.changes.flatMap(({ id }) => after.specs.get(id) ?? []);
  return { current, resolved, preview, changed, after, kept };
}

/** Returns the services that the items define and do not change. */
export function unchangedSpecs({
  resolved,
  current,
  preview,
}: Pick<ServicePlan, "resolved" | "current" | "preview">): readonly RunSpec[] {
  const defined = new Set(resolved.flatMap(definedIds));
  const changed = new Set(preview.changes.map(({ id }) => id));
  return [...current.desired.specs].flatMap(([id, spec]) =>
    !changed.has(id) && defined.has(id) ? [spec] : [],
  );
}

/**
 * Returns the services that only `prune` would delete.
 * @throws Error if the requests would delete a service that the user has not asked to delete
 */
function keptIds(
  items: readonly DefinitionItem[],
  { settings, supportsStrict }: CurrentDefinitions,
  after: DesiredState,
  { prune }: Removals,
): readonly string[] {
  const defined = new Set(items.flatMap(definedIds));
  const prunable = prunableIds(items, after, settings);
  const contested = [...defined].find((id) => !after.specs.has(id) || prunable.includes(id));
  if (prune === true && contested !== undefined)
    throw new Error(
      `--prune would delete ${contested}, which one definition lists and its group omits; list the group's apps in one place, or use tepui service rm`,
    );
  if (prunable.length > 0 && supportsStrict !== true)
    throw new Error(
      `the active services process runs an older release that would delete ${prunable.join(", ")}; upgrade it, or list them in the group`,
    );
  return prunable.filter((id) => !defined.has(id));
}

export function keptText(ids: readonly string[]): string {
  return `keeping ${ids.join(", ")}, which the group does not list; --prune deletes what a group omits`;
}

/** Keeps the current instance count, as set by `tepui service scale`, if the file does not specify one. */
function withInstances(item: DefinitionItem, { specs }: DesiredState): DefinitionItem {
  const { body, kind } = item;
  const spec = typeof body.id === "string" ? specs.get(absolutePath(body.id)) : undefined;
  if (spec?.kind === "app" && kind === "app" && body.instances === undefined) {
    return { ...item, body: { ...body, instances: spec.definition.instances } };
  }
  if (spec?.kind === "pod" && kind === "pod" && body.scaling === undefined) {
    return { ...item, body: { ...body, scaling: spec.definition.scaling } };
  }
  return item;
}

/** A command changes only the services that it names, so their deployments continue with the others. */
export function conflictQuery({ force = false }: { readonly force?: boolean }): string {
  return `force=${force}&scoped=true`;
}

/** Sends all apps in a single deployment. */
export async function sendServices(
  client: ServicesClient,
  items: readonly DefinitionItem[],
  options: Removals & { readonly force?: boolean; readonly pull?: boolean },
): Promise<readonly DeploymentResult[]> {
  const apps = items.filter(({ kind }) => kind === "app").map(({ body }) => body);
  const query = `${conflictQuery(options)}&${strictQuery(options)}${options.pull === true ? "&pull=true" : ""}`;
  const deployments: DeploymentResult[] = [];
  if (apps.length > 0) {
    deployments.push(
      await client.send<DeploymentResult>("PUT", `/v2/apps?partialUpdate=false&${query}`, apps),
    );
  }
  for (const { body, kind } of items) {
    if (kind === "group")
      deployments.push(await client.send<DeploymentResult>("PUT", `/v2/groups?${query}`, body));
    if (kind === "pod") deployments.push(await sendPod(client, body, query));
  }
  return deployments;
}

/** The response contains only the pod, so the deployment is looked up by the pods that it affects. */
export async function sendPod(
  client: ServicesClient,
  pod: Readonly<Record<string, unknown>>,
  query: string,
): Promise<DeploymentResult> {
  const id = absolutePath(String(pod.id));
  const { version } = await client.send<{ readonly version: string }>("PUT", `/v2/pods${id}?${query}`, pod);
  const deployments = await client.get<readonly DeploymentView[]>("/v2/deployments");
  const deployment = deployments.find(({ affectedPods }) => affectedPods.includes(id));
  return { deploymentId: deployment?.id ?? "", version };
}
