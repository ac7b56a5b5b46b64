// `tepui service update`: changes the named fields of an app and leaves all others as they are.

import type { Command } from "commander";
import { isOnAgent } from "../../../contract/named-volumes.ts";
import type { DeploymentResult } from "../../../frameworks/services/api/responses.ts";
import { CANARY_LABEL } from "../../../frameworks/services/core/settings/labels.ts";
import {
  defaultStrategiesOf,
  withMinHealthy,
  withoutOutdatedDefaults,
} from "../../../frameworks/services/definitions/normalization/defaults.ts";
import { withWriterLabel } from "../../../frameworks/services/definitions/normalization/writer-label.ts";
import type { App, AppDefinition } from "../../../frameworks/services/definitions/types.ts";
import type { RunSpec } from "../../../frameworks/services/model.ts";
import { absolutePath } from "../../../frameworks/shared/definitions/paths.ts";
import type { AppVolume, ConfigFile, DockerParameter } from "../../../frameworks/shared/definitions/types.ts";
import { omitUndefined } from "../../../frameworks/shared/tasks/omit-undefined.ts";
import { flagOfField } from "../../../host/definitions/field-flags.ts";
import { fetchCurrentDefinitions } from "../../../host/definitions/preview.ts";
import { conflictQuery } from "../../../host/definitions/service-plan.ts";
import { GPU_TYPE_ATTRIBUTE } from "../../../kernel/agents/gpu-type.ts";
import { POOL_ATTRIBUTE } from "../../../kernel/agents/pools.ts";
import { isObject } from "../../../kernel/is-object.ts";
import { RejectedError } from "../../client/http.ts";
import { createServicesClient } from "../../client/services.ts";
import { type AutoscalingFlags, autoscalingSettings, toAutoscaling } from "../../flags/autoscaling-flags.ts";
import { jsonSetting, serviceSettings } from "../../flags/client-settings.ts";
import { configFileSetting } from "../../flags/config-files.ts";
import { parseVolume, parseVolumeDriver } from "../../flags/container-flags.ts";
import { type GpuFlags, gpuSettings, toGpuConstraints } from "../../flags/gpu-flags.ts";
import { parseSeconds } from "../../flags/health-flags.ts";
import { type HostFlags, hostOptions, withHostLabels } from "../../flags/host-flags.ts";
import { type Pair, parsePair, warnOfUnknownLabels } from "../../flags/label-flags.ts";
import { poolSetting, toPoolConstraints } from "../../flags/pool-flags.ts";
import { minHealthySetting, prioritySetting } from "../../flags/priority-flags.ts";
import { type SecretFlags, toEnvSecrets } from "../../flags/secret-flags.ts";
import { positiveNumber, repeatable, wholeNumber, withSettings } from "../../flags/settings.ts";
import { megabytes } from "../../flags/sizes.ts";
import { toMounts } from "../../flags/workload-flags.ts";
import { printNotice } from "../../output/terminal.ts";
import { secretSetting } from "../task/run-namespace.ts";
import { type CanaryFlags, withCanaryLabels } from "./canaries.ts";
import { type FollowFlags, finishDeployment, followSettings } from "./follow-deployment.ts";
import { awaitSites, hasNewRoutes } from "./hosts.ts";
import { serviceNotFound } from "./not-found.ts";
import { checkServiceDrivers } from "./volumes.ts";

const CANARIES_MAX = 1_000_000;

interface UpdateFlags extends FollowFlags, AutoscalingFlags, GpuFlags, HostFlags, CanaryFlags, SecretFlags {
  readonly pool?: string | false;
  readonly autoscaling?: boolean;
  readonly image?: string;
  readonly pull?: boolean;
  readonly cpus?: number;
  readonly mem?: number;
  readonly priority?: number;
  readonly minHealthy?: number;
  readonly env?: readonly Pair[];
  readonly envRm?: readonly string[];
  readonly label?: readonly Pair[];
  readonly labelRm?: readonly string[];
  readonly configFile?: readonly ConfigFile[];
  readonly volume?: readonly string[];
  readonly volumeDriver?: "local" | "rbd";
  readonly volumeRm?: readonly string[];
  readonly configFileRm?: readonly string[];
}

export function addUpdate(parent: Command): void {
  // Plain options, not settings: a TEPUI_* variable must not change a field that the command line does not name.
  const command = parent
    .command("update")
    .description("change the given fields of an app and keep all others")
    .argument("<name>", "service name, such as shop/web")
    .argument("[command...]", "after --: a new shell command line, or a program and its arguments")
    .option("--image <image>", "new image")
    .option("--pull", "use the image that the tag points to now")
    .option(
      "--canary <n>",
      "start this many new instances and pause until tepui service promote, in later updates too; 0 turns that off",
      wholeNumber(0, CANARIES_MAX),
    )
    .option(
      "--promote-after <time>",
      "promote the canaries once they have been healthy for this long, such as 10m",
      parseSeconds,
    )
    .option("--cpus <n>", "CPUs per instance", positiveNumber)
    .option("--mem <size>", "memory per instance, in MB or as in 4G", megabytes)
    .option(prioritySetting.flags, prioritySetting.description, prioritySetting.parse)
    .option(minHealthySetting.flags, minHealthySetting.description, minHealthySetting.parse)
    .option("-e, --env <name=value>", "set an environment variable; can be repeated", repeatable(parsePair))
    .option(secretSetting.flags, secretSetting.description, repeatable(secretSetting.parse))
    .option("--env-rm <name>", "remove an environment variable; can be repeated", repeatable(String))
    .option(
      configFileSetting.flags,
      "add or replace a config file, as FILE:/path/in/the/container[:MODE]; can be repeated",
      configFileSetting.parse,
    )
    .option(
      "--config-file-rm <path>",
      "remove the config file at this container path; can be repeated",
      repeatable(String),
    )
    .option(
      "-v, --volume <mount>",
      "mount a named volume or an agent path, as SOURCE:/container/path[:ro]; can be repeated",
      repeatable(parseVolume),
    )
    .option(
      "--volume-rm <path>",
      "unmount the volume at this container path and keep its data; can be repeated",
      repeatable(String),
    )
    .option(
      "--volume-driver <driver>",
      "local or rbd, for the named volumes of -v, or else for all",
      parseVolumeDriver,
    )
    .option("--label <name=value>", "set a label; can be repeated", repeatable(parsePair))
    .option("--label-rm <name>", "remove a label; can be repeated", repeatable(String));
  for (const { flags, description, parse } of [...gpuSettings, poolSetting, ...autoscalingSettings])
    command.option<unknown>(flags, description, parse);
  command.option("--no-pool", "stop asking for a pool");
  for (const option of hostOptions()) command.addOption(option);
  command.option("--no-autoscaling", "turn autoscaling off and keep the current number of instances");
  withSettings(command, [...followSettings, ...serviceSettings, jsonSetting]).action(update);
}

async function update(
  name: string,
  argv: readonly string[],
  flags: UpdateFlags,
  command: Command,
): Promise<void> {
  const client = await createServicesClient(flags, flagOfField);
  const id = absolutePath(name);
  const spec = (await fetchCurrentDefinitions(client)).desired.specs.get(id);
  if (spec === undefined) throw await serviceNotFound(client, id);
  if (spec.kind === "pod") throw new RejectedError(`${id} is a pod; change it with tepui service apply`);
  const changes = changedFields(spec.definition, argv, flags);
  if (flags.autoscaling === false && changes.autoscaling !== undefined)
    return command.error("error: --no-autoscaling cannot be combined with the other autoscaling flags");
  if (
    Object.keys(changes).length === 0 &&
    flags.pull !== true &&
    flags.minHealthy === undefined &&
    flags.autoscaling !== false
  )
    return command.error("error: specify a field to change, such as --image");
  if (flags.canary === undefined && CANARY_LABEL in (spec.definition.labels ?? {}))
    printNotice(
      `${id} has the label ${CANARY_LABEL}, so a new version starts as a canary; --canary 0 removes it`,
    );
  const {
    version: _version,
    versionInfo: _info,
    cmd,
    args,
    autoscaling,
    ...others
  } = withoutOutdatedDefaults(spec.definition, changes);
  // A partial update cannot replace `cmd` by `args` or the reverse, so the whole definition is sent.
  const fields = {
    ...others,
    ...(flags.autoscaling === false ? {} : omitUndefined({ autoscaling })),
    ...(argv.length === 0 ? omitUndefined({ cmd, args }) : {}),
    ...changes,
  };
  const body = withWriterLabel(fields, spec.definition);
  await checkServiceDrivers(updatedSpec(spec.definition, body), flags);
  const path = `/v2/apps${id}?partialUpdate=false&${conflictQuery(flags)}${flags.pull === true ? "&pull=true" : ""}`;
  const deployed = await client.send<DeploymentResult>("PUT", path, withMinHealthy(body, flags.minHealthy));
  warnOfUnknownLabels(id, changes.labels, spec.definition.labels);
  await finishDeployment(client, deployed, flags, { id, done: "updated" });
  const isRouted = flags.detach !== true && body.labels?.[CANARY_LABEL] === undefined;
  if (isRouted && (flags.host || hasNewRoutes(spec.definition.labels, body.labels)))
    await awaitSites(client, [id], flags);
}

/** An app without a strategy gets one that stops first if it has a writable volume. */
function updatedSpec({ autoscaling: _autoscaling, ...app }: AppDefinition, body: App): RunSpec {
  const definition = { ...app, ...defaultStrategiesOf(body), ...body } as AppDefinition;
  return { kind: "app", definition };
}

function changedFields(app: AppDefinition, argv: readonly string[], flags: UpdateFlags): Partial<App> {
  const { cpus, mem, gpus, image, priority } = flags;
  const container = image === undefined ? undefined : withImage(app, image);
  const edited = editMap(app.labels, flags.label, flags.labelRm, `${app.id} has no label`);
  const labels = (flags.host ?? flags.certificate) ? withHostLabels(edited ?? app.labels, flags) : edited;
  return omitUndefined({
    cpus,
    mem,
    gpus,
    constraints: withPool(withGpuType(app, flags), app, flags),
    priority,
    autoscaling: toAutoscaling(flags, app.autoscaling),
    cmd: argv.length === 1 ? argv[0] : undefined,
    args: argv.length > 1 ? argv : undefined,
    container: withVolumes(app.id, container ?? app.container, flags) ?? container,
    configs: editByPath(app.configs, flags.configFile, flags.configFileRm, `${app.id} has no config file at`),
    ...withVariables(app, flags),
    labels: withCanaryLabels(labels ?? app.labels, flags) ?? labels,
  });
}

/** A secret that only a removed or replaced variable has used leaves the definition, so that it is no longer pinned. */
function withVariables(app: AppDefinition, flags: UpdateFlags): Pick<App, "env" | "secrets"> {
  // These variables get their secrets below.
  const cleared = (flags.envSecret ?? []).map(([variable]): Pair => [variable, ""]);
  const env = editMap(app.env, [...(flags.env ?? []), ...cleared], flags.envRm, `${app.id} has no variable`);
  if (env === undefined) return {};
  const { volumes = [], docker } = app.container ?? {};
  const namesIn = (uses: readonly unknown[]) => uses.map((each) => isObject(each) && each.secret);
  const before = namesIn(Object.values(app.env ?? {}));
  const after = namesIn([...Object.values(env), ...volumes, docker?.pullConfig]);
  const kept = Object.entries(app.secrets ?? {}).filter(
    ([name]) => after.includes(name) || !before.includes(name),
  );
  const fields = { env, ...(app.secrets && { secrets: Object.fromEntries(kept) }) };
  return { ...fields, ...toEnvSecrets(fields, flags) };
}

/** Undefined if the constraints stay. An app without GPUs has no type of GPU. */
function withGpuType({ id, constraints = [], gpus = 0 }: AppDefinition, flags: GpuFlags): App["constraints"] {
  if (flags.gpuType === undefined && flags.gpus !== 0) return undefined;
  if (flags.gpuType !== undefined && (flags.gpus ?? gpus) === 0)
    throw new RejectedError(`${id} would have no GPUs; --gpu-type requires --gpus`);
  return [...constraints.filter(([field]) => field !== GPU_TYPE_ATTRIBUTE), ...toGpuConstraints(flags)];
}

/** @param changed undefined if no other flag has changed the constraints */
function withPool(
  changed: App["constraints"],
  app: AppDefinition,
  { pool }: UpdateFlags,
): App["constraints"] {
  if (pool === undefined) return changed;
  const others = (changed ?? app.constraints ?? []).filter(([field]) => field !== POOL_ATTRIBUTE);
  return pool === false ? others : [...others, ...toPoolConstraints({ pool })];
}

/** Undefined if no volume is mounted, unmounted or changed. */
function withVolumes(
  id: string,
  current: App["container"],
  { volume = [], volumeRm = [], volumeDriver }: UpdateFlags,
): App["container"] {
  if (volume.length + volumeRm.length === 0 && volumeDriver === undefined) return undefined;
  const { docker, ...container } = current ?? { type: "MESOS" };
  const kept = (current?.volumes ?? []).filter(({ containerPath }) => !volumeRm.includes(containerPath));
  const mounts = toMounts({ volume });
  const added =
    volumeDriver === undefined ? mounts : withDriver(id, volume.length > 0 ? mounts : kept, volumeDriver);
  const paths = [...volumeRm, ...added.map(({ containerPath }) => containerPath)];
  // `service run` passes host paths as Docker parameters.
  const targetOf = ({ key, value }: DockerParameter) => (key === "volume" ? (value.split(":")[1] ?? "") : "");
  const targets = docker?.parameters?.map(targetOf) ?? [];
  const parameters = docker?.parameters?.filter((each) => !paths.includes(targetOf(each))) ?? [];
  const removed = volumeRm.filter((path) => !targets.includes(path));
  const volumes = editByPath(current?.volumes, added, removed, `${id} has no volume at`);
  return { ...container, ...omitUndefined({ volumes, docker: docker && { ...docker, parameters } }) };
}

function withDriver(id: string, mounts: readonly AppVolume[], driver: "local" | "rbd"): readonly AppVolume[] {
  const isNamed = (mount: AppVolume) => "name" in mount && isOnAgent(mount);
  if (!mounts.some(isNamed)) throw new RejectedError(`${id} has no named volume for --volume-driver`);
  return mounts.map((each) => (isNamed(each) ? { ...each, driver } : each));
}

function withImage({ id, container }: AppDefinition, image: string): NonNullable<App["container"]> {
  if (container?.docker === undefined) throw new RejectedError(`${id} has no image to replace`);
  return { ...container, docker: { ...container.docker, image } };
}

/** Undefined if nothing is set or removed. */
function editMap<Value>(
  current: Readonly<Record<string, Value>> | undefined,
  set: readonly Pair[] = [],
  removed: readonly string[] = [],
  missingText = "",
): Record<string, Value | string> | undefined {
  if (set.length + removed.length === 0) return undefined;
  const entries = new Map<string, Value | string>(Object.entries(current ?? {}));
  for (const name of removed) if (!entries.delete(name)) throw new RejectedError(`${missingText} ${name}`);
  for (const [name, value] of set) entries.set(name, value);
  return Object.fromEntries(entries);
}

/** Adds, replaces and removes items by their container path. Undefined if nothing is set or removed. */
function editByPath<Item extends { readonly containerPath: string }>(
  current: readonly Item[] = [],
  set: readonly Item[] = [],
  removed: readonly string[] = [],
  missingText = "",
): readonly Item[] | undefined {
  if (set.length + removed.length === 0) return undefined;
  const items = new Map(current.map((item) => [item.containerPath, item]));
  for (const path of removed) if (!items.delete(path)) throw new RejectedError(`${missingText} ${path}`);
  for (const item of set) items.set(item.containerPath, item);
  return [...items.values()];
}
