// Compares definitions of apps, pods and groups with the deployed ones, and sends them.
import type { DesiredState } from "../../frameworks/services/model.ts";
import { absolutePath } from "../../frameworks/shared/definitions/paths.ts";
import type { ServicesClient } from "./client.ts";
import type { DefinitionItem } from "./definition-files.ts";
import { changedSpecs, fetchCurrentDefinitions, previewChanges } from "./preview.ts";
import type { DeploymentResult, DeploymentView } from "./service-types.ts";
import { withWriterFields } from "./writer-fields.ts";

/** @throws MultiError with all validation errors */
export async function planServices(client: ServicesClient, items: readonly DefinitionItem[]) {
  const current = await fetchCurrentDefinitions(client);
  const resolved = items.map((item) => withInstances(item, current.desired));
  const preview = previewChanges(resolved, current);
  const changed = changedSpecs(resolved, current);
  const changedById = new Map(changed.map((spec) => [spec.definition.id, spec]));
  const specOf = (id: string) => changedById.get(id) ?? current.desired.specs.get(id);
  const explicit = resolved.map((item) => ({ ...item, body: withWriterFields(item.body, specOf) }));
  return { current, resolved: explicit, preview, changed };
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
  { force = false, pull = false }: { readonly force?: boolean; readonly pull?: boolean },
): Promise<readonly DeploymentResult[]> {
  const apps = items.filter(({ kind }) => kind === "app").map(({ body }) => body);
  const query = `${conflictQuery({ force })}${pull ? "&pull=true" : ""}`;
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
