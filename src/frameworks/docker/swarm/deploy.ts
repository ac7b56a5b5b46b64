// Sends a service's app to the services' API.
import {
  type AppDefinition,
  hasMembersLabel,
  RELEASE_LABEL,
  UPDATE_DELAY_LABEL,
  WATCH_LABEL,
  withoutCanaryLabels,
} from "../../services/public.ts";
import { sharesVolumes } from "../../shared/definitions/one-writer.ts";
import { writesOf } from "../../shared/definitions/writes.ts";
import type { Engine } from "../engine.ts";
import type { Caller } from "../http/caller.ts";
import { hasStatus } from "../http/errors.ts";
import { driverField } from "../volumes/model.ts";
import { swarmIdOf } from "./find.ts";
import { REVISION_LABEL, type Revision, SERVICE_ID_LABEL, type ServiceRecord } from "./model.ts";
import { callServices } from "./services-api.ts";
import { type AppConfig, type AppContext, appConfigOf } from "./spec/app.ts";
import { secondsOf, volumeMountsOf } from "./spec/container.ts";
import { isJob, replicasOf } from "./spec/mode.ts";
import { upgradeStrategyOf } from "./spec/scheduling.ts";
import { expandTemplates } from "./spec/templates.ts";
import type { ServiceSpec } from "./spec/types.ts";

/** Clients pin images from registries. This pins those that were built or loaded here, so that a new build rolls out. */
export async function imageOf({ images }: Engine, namespace: string, spec: ServiceSpec): Promise<string> {
  const name = spec.TaskTemplate.ContainerSpec.Image.trim();
  if (name.includes("@")) return name;
  try {
    const { repoDigests, digest, id, reference } = await images.inspect(namespace, name);
    if (id.startsWith(name) || id.startsWith(`sha256:${name}`)) return reference;
    return repoDigests.length === 0 ? `${name}@${digest}` : name;
  } catch (error) {
    if (hasStatus(error, 404)) return name;
    throw error;
  }
}

export async function prepareApp(
  context: AppContext & { readonly serviceId: string },
  { spec, image, iteration }: Omit<Revision, "digest">,
): Promise<{ readonly config: AppConfig; readonly digest: string }> {
  const config = await appConfigOf(context, spec, image);
  const parts = [config, spec.TaskTemplate.ForceUpdate, ...(iteration === undefined ? [] : [iteration])];
  return { config, digest: swarmIdOf(JSON.stringify(parts, canonical)) };
}

/** The order of a map's keys has no meaning. */
function canonical(_: string, value: unknown): unknown {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
}

interface Deployment {
  /** Undefined if the tasks stay. */
  readonly config: AppConfig | undefined;
  /** Absent for a new service. */
  readonly app?: AppDefinition;
  /** How many tasks a global service has. */
  readonly taskCount?: number;
}

/** As in Swarm, a change supersedes an update in progress. */
export async function deployApp(
  engine: Engine,
  caller: Caller,
  record: ServiceRecord,
  { config, app, taskCount = 1 }: Deployment,
) {
  const { id, appId, spec, digest, update } = record;
  const instances = replicasOf(spec) ?? app?.instances;
  const put = (body: object, partialUpdate: string) =>
    callServices(engine, caller, {
      method: "PUT",
      path: `/v2/apps${appId}`,
      query: { force: "true", partialUpdate },
      body,
    });
  if (config === undefined) return void (instances === app?.instances || (await put({ instances }, "true")));
  const settings = update?.rollback === undefined ? spec.UpdateConfig : spec.RollbackConfig;
  const delay = settings?.Delay && { [UPDATE_DELAY_LABEL]: String(secondsOf(settings.Delay)) };
  // Members have their own strategies, and volumes under other names.
  const hasMembers = hasMembersLabel(config.labels);
  // The order start-first is refused for a single writer, but that must not fail a rollback.
  const stopsFirst =
    update?.rollback !== undefined &&
    instances === 1 &&
    sharesVolumes(config.labels) !== true &&
    writesOf(appId, config.container).length > 0;
  const upgradeStrategy = upgradeStrategyOf(
    isJob(spec) || stopsFirst ? {} : settings,
    replicasOf(spec) ?? taskCount,
  );
  // Swarm's monitor period is the time for which a task must run.
  const watch = settings?.Monitor && { [WATCH_LABEL]: String(secondsOf(settings.Monitor)) };
  const { [RELEASE_LABEL]: _, ...restored } = withoutCanaryLabels(config.labels);
  const labels = update?.rollback === undefined ? config.labels : restored;
  const body = {
    ...config,
    id: appId,
    instances,
    ...(hasMembers ? {} : { upgradeStrategy }),
    labels: {
      ...((app && watch) || {}),
      ...labels,
      ...(delay || {}),
      [SERVICE_ID_LABEL]: id,
      [REVISION_LABEL]: digest,
    },
  };
  await (app === undefined
    ? callServices(engine, caller, { method: "POST", path: "/v2/apps", body })
    : put(body, "false"));
  // The records give the volumes their labels and options. The app works without them.
  const { ContainerSpec } = expandTemplates(spec, id).spec.TaskTemplate;
  for (const { Source: name, VolumeOptions } of hasMembers ? [] : volumeMountsOf(ContainerSpec)) {
    if (name === undefined) continue;
    await engine.volumes
      .ensure(caller, {
        name,
        labels: VolumeOptions?.Labels ?? {},
        options: VolumeOptions?.DriverConfig?.Options ?? {},
        ...driverField(VolumeOptions?.DriverConfig?.Name),
      })
      .catch(() => undefined);
  }
}
