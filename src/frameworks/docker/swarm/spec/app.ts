// Builds the definition of a service's app, without the fields whose change must not replace its tasks.

import { posix } from "node:path";
import { IMAGE_HEALTHCHECK_LABEL } from "../../../../contract/image-labels.ts";
import { isOnAgent, isOnCeph } from "../../../../contract/named-volumes.ts";
import { FORWARD_LOGS_LABEL } from "../../../../contract/task-logs.ts";
import {
  EVERY_AGENT_LABEL,
  fillTemplates,
  hasMembersLabel,
  MEMBERS_LABEL,
  TEMPLATES_LABEL,
} from "../../../services/public.ts";
import type { AppVolume } from "../../../shared/definitions/types.ts";
import type { Warn } from "../../containers/request/decode.ts";
import { validateFieldParameters } from "../../containers/request/host-config.ts";
import type { Engine } from "../../engine.ts";
import type { Caller } from "../../http/caller.ts";
import { invalid } from "../../http/errors.ts";
import { authorizeSocket, socketTestOf } from "../../socket/mounts.ts";
import { driverField, driverOf } from "../../volumes/model.ts";
import { configStore, secretPathOf, secretStore } from "../file-stores.ts";
import { findByReference } from "../find.ts";
import {
  bindMountsOf,
  environmentOf,
  healthChecksOf,
  namedVolumesOf,
  parametersOf,
  secondsOf,
} from "./container.ts";
import { isGlobal } from "./mode.ts";
import { networksOf } from "./names.ts";
import { backoffOf, restartLabelsOf } from "./restarts.ts";
import { constraintsOf, resourcesOf } from "./scheduling.ts";
import { type Expansion, expandTemplates } from "./templates.ts";
import type { ContainerSpec, Labels, ServiceSpec } from "./types.ts";

export interface AppContext {
  readonly engine: Engine;
  readonly caller: Caller;
  readonly warn: Warn;
}

const SAMPLE_TASK = { taskId: "sample", slot: 1, agentId: "sample", host: "sample" };

export interface AppConfig {
  readonly labels: Labels;
  readonly container: { readonly volumes: readonly AppVolume[]; readonly [field: string]: unknown };
  readonly [field: string]: unknown;
}

/** @param image the reference that the tasks run */
export async function appConfigOf(
  context: AppContext & { readonly serviceId: string },
  given: ServiceSpec,
  image: string,
): Promise<AppConfig> {
  const { engine, caller, warn } = context;
  const expansion = expandTemplates(given, context.serviceId);
  const { spec } = expansion;
  const { namespace } = caller;
  const task = spec.TaskTemplate;
  const { ContainerSpec: container } = task;
  const [available, agents, secrets, configs] = await Promise.all([
    engine.networks.list(namespace),
    engine.agents.list(),
    secretsOf(context, container),
    configsOf(context, container),
  ]);
  const networks = networksOf(namespace, spec, available);
  const sources = bindMountsOf(container).map(({ Source = "" }) => Source);
  const isApiSocket = await socketTestOf(engine, namespace, sources);
  if (sources.some(isApiSocket)) await authorizeSocket(caller);
  const parameters = parametersOf(task, mayGainPrivileges(context), isApiSocket);
  for (const { key, value } of parameters)
    validateFieldParameters(key, [
      { key, value: expansion.isPerTask ? fillTemplates(value, SAMPLE_TASK) : value },
    ]);
  const volumes = await volumesOf(context, container);
  const labels = labelsOf(expansion);
  if (
    hasMembersLabel(labels) &&
    [spec.UpdateConfig, spec.RollbackConfig].some((each) => each?.Order === "start-first")
  )
    throw invalid("the order start-first is not supported with slots, because two tasks would have one slot");
  return {
    args: [...(container.Command?.slice(1) ?? []), ...(container.Args ?? [])],
    env: environmentOf(container),
    user: container.User,
    tty: container.TTY,
    container: {
      type: "DOCKER",
      docker: { image, parameters },
      volumes: [...volumes, ...secrets.map(({ volume }) => volume)],
    },
    networks,
    // Otherwise an app gets a host port.
    ...(networks[0]?.mode === "host" ? { portDefinitions: [] } : {}),
    secrets: Object.fromEntries(secrets.map(({ volume, source }) => [volume.secret, { source }])),
    configs,
    ...resourcesOf(task),
    constraints: constraintsOf(task, agents, warn),
    healthChecks: healthChecksOf(container.Healthcheck, warn),
    taskKillGracePeriodSeconds: secondsOf(container.StopGracePeriod),
    ...backoffOf(spec),
    labels,
  };
}

/** A mount gets the driver of its existing volume, because the app is replaced after a failure only if it names `rbd`. */
async function volumesOf({ engine, caller, warn }: AppContext, container: ContainerSpec) {
  const mounts = namedVolumesOf(container, await engine.volumes.specsOf(caller.namespace), warn);
  if (mounts.length === 0) return mounts;
  for (const { name } of mounts.filter(isOnCeph))
    await engine.volumes.checkDriver(caller, { name, driver: "rbd" });
  const drivers = new Map((await engine.volumes.list(caller)).map((each) => [each.name, driverOf(each)]));
  return mounts.map((each) => (isOnAgent(each) ? { ...each, ...driverField(drivers.get(each.name)) } : each));
}

function mayGainPrivileges({ engine, caller }: AppContext): boolean {
  return engine.namespaces.current.policies.get(caller.namespace)?.root !== "none";
}

/** A change of an app's labels replaces its tasks, so it gets only those service labels that Tepui reads. */
function labelsOf({ spec, isPerTask, hasSlots }: Expansion): Labels {
  const {
    Labels = {},
    TaskTemplate: { ContainerSpec, LogDriver },
  } = spec;
  return {
    ...ContainerSpec.Labels,
    ...Object.fromEntries(Object.entries(Labels).filter(([key]) => /^(TEPUI_|traefik\.)/.test(key))),
    ...(isGlobal(spec) ? { [EVERY_AGENT_LABEL]: "true" } : {}),
    ...(isPerTask ? { [TEMPLATES_LABEL]: "true" } : {}),
    ...(hasSlots ? { [MEMBERS_LABEL]: "true" } : {}),
    ...restartLabelsOf(spec),
    ...(LogDriver?.Name === "none" ? { [FORWARD_LOGS_LABEL]: "false" } : {}),
    ...(ContainerSpec.Healthcheck?.Test?.[0] === "NONE" ? { [IMAGE_HEALTHCHECK_LABEL]: "false" } : {}),
  };
}

async function secretsOf(context: AppContext, { Secrets = [] }: ContainerSpec) {
  const all = Secrets.length === 0 ? [] : await secretStore.list(context);
  return Secrets.map(({ File, SecretID, SecretName }) => {
    const { name } = findByReference("secret", all, SecretID ?? SecretName ?? "");
    const containerPath = posix.resolve("/run/secrets", File?.Name ?? name);
    return { volume: { containerPath, secret: name }, source: secretPathOf(context.caller.namespace, name) };
  });
}

async function configsOf(context: AppContext, { Configs = [] }: ContainerSpec) {
  const all = await configStore.list(context);
  return Configs.map(({ File, ConfigID, ConfigName }) => {
    const { name, data } = findByReference("config", all, ConfigID ?? ConfigName ?? "");
    const mode = (File?.Mode ?? 0o444).toString(8).padStart(4, "0");
    return { containerPath: posix.resolve("/", File?.Name ?? name), content: data, encoding: "base64", mode };
  });
}
