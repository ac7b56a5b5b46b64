// Normalizes an app from a request into its stored form: validates it by Marathon's rules and fills in all defaults.
import { err, type Result } from "../../../kernel/result.ts";
import { isSameValue } from "../core/same-value.ts";
import { appFaults, finishedFaults, impossibleCheck, legacyFaults } from "./app-rules.ts";
import { keptApp } from "./app-shape.ts";
import { refusalOf } from "./common-rules.ts";
import { carefulUpgrade, named, replacedAtOnce, swiftUpgrade } from "./defaults.ts";
import { conflictOf, defaultMapping, hasPersistentVolumes, modernApp, usesHostNetwork } from "./modern.ts";
import { absolutePath } from "./paths.ts";
import { readWhole } from "./read-whole.ts";
import { type Refusal, refusal } from "./refusal.ts";
import type { Roles } from "./roles.ts";
import type { DefinitionSettings } from "./settings.ts";
import type {
  App,
  AppConstraint,
  AppDefinition,
  AppHealthCheck,
  AppResidency,
  AppVolume,
  Container,
  ContainerPortMapping,
  DockerContainer,
  PathId,
  UnreachableStrategy,
} from "./types.ts";
import { diskType } from "./volume-rules.ts";

export interface Context {
  readonly roles: Roles;
  readonly settings: DefinitionSettings;
  /** The group against which relative paths are resolved. */
  readonly base: PathId;
  readonly version: string;
  /** True for a partial update of an existing app. */
  readonly isUpdate?: boolean;
  /** The health checks of the app that this one replaces. */
  readonly storedChecks?: App["healthChecks"];
}

export function completeApp(brought: App, context: Context): Result<AppDefinition, Refusal> {
  const { base, roles, settings } = context;
  const app = {
    ...brought,
    id: absolutePath(brought.id, base),
    dependencies: (brought.dependencies ?? []).map((id) => absolutePath(id, base)),
  };
  const isLegacyWrong = refusalOf(legacyFaults(app));
  if (isLegacyWrong !== undefined) return err(isLegacyWrong);
  const conflict = conflictOf(app);
  if (conflict !== undefined) return err(refusal(500, conflict));
  // Health checks copied from a GET response stay unchanged: adding the default portIndex would restart the app.
  const { storedChecks } = context;
  const isReadBack = storedChecks !== undefined && isSameValue(storedChecks, app.healthChecks);
  const today = {
    ...modernApp(app, settings, context.isUpdate),
    ...(isReadBack ? { healthChecks: storedChecks } : {}),
  };
  const isWrong = refusalOf(appFaults(today, roles, settings));
  if (isWrong !== undefined) return err(isWrong);
  const impossible = impossibleCheck(today);
  if (impossible !== undefined) return err(refusal(500, impossible));
  const finished = finishedApp(today, context);
  const isUnfit = refusalOf(finishedFaults(finished, hasPersistentVolumes(finished), roles));
  return isUnfit === undefined ? readWhole(keptApp, finished) : err(isUnfit);
}

function finishedApp(app: App, { roles, settings, version }: Context): App {
  const { residency: _, ...rest } = app;
  const isOnHost = usesHostNetwork(app.networks);
  const isResident = hasPersistentVolumes(app);
  const hasVolumes = isResident || app.container?.volumes?.some((volume) => "external" in volume) === true;
  const container = finishedContainer(app, isOnHost);
  const unreachableStrategy = app.unreachableStrategy ?? (isResident ? "disabled" : replacedAtOnce);
  return {
    ...rest,
    ...(app.healthChecks === undefined ? {} : { healthChecks: app.healthChecks.map(finishedCheck) }),
    ...(container === undefined ? {} : { container }),
    ...(isResident ? { residency: residencyOf(unreachableStrategy) } : {}),
    constraints: (app.constraints ?? []).map(upperCased),
    networks: isOnHost ? [{ mode: "host" }] : (app.networks ?? []).map((each) => named(each, settings)),
    requirePorts: isOnHost && app.requirePorts === true,
    upgradeStrategy: app.upgradeStrategy ?? (hasVolumes ? carefulUpgrade : swiftUpgrade),
    unreachableStrategy,
    role: app.role ?? roles.default,
    version,
    versionInfo: { lastScalingAt: version, lastConfigChangeAt: version },
  };
}

function residencyOf(strategy: UnreachableStrategy): AppResidency {
  const after = strategy === "disabled" ? 3600 : (strategy.inactiveAfterSeconds ?? 0);
  return { relaunchEscalationTimeoutSeconds: after, taskLostBehavior: "WAIT_FOREVER" };
}

function upperCased([field = "", operator = "", ...value]: AppConstraint): AppConstraint {
  return [field, operator.toUpperCase(), ...value];
}

/** An app on a non-host network gets a container if it has none. */
function finishedContainer(app: App, isOnHost: boolean): Container | undefined {
  const given = app.container;
  if (given === undefined) {
    return isOnHost
      ? undefined
      : { type: "MESOS", volumes: [], portMappings: bridged(app, [defaultMapping]) };
  }
  const { docker, linuxInfo, portMappings = [], type, volumes = [] } = given;
  return {
    type,
    ...(docker === undefined ? {} : { docker: finishedImage(type, docker) }),
    ...(linuxInfo === undefined || type === "DOCKER" ? {} : { linuxInfo }),
    volumes: volumes.map(withDiskType),
    ...(isOnHost ? {} : { portMappings: bridged(app, portMappings) }),
  };
}

/** Resets Docker engine options unless the container type is DOCKER. */
function finishedImage(type: Container["type"], docker: DockerContainer): DockerContainer {
  const { forcePullImage = false, image, parameters = [], privileged = false, pullConfig } = docker;
  if (type === "DOCKER") return { forcePullImage, image, parameters, privileged };
  const pull = pullConfig === undefined ? {} : { pullConfig };
  return { ...pull, forcePullImage, image, parameters: [], privileged: false };
}

function withDiskType(volume: AppVolume): AppVolume {
  if (!("persistent" in volume)) return volume;
  return { ...volume, persistent: { ...volume.persistent, type: diskType(volume.persistent) } };
}

/** On a bridge network, every port mapping needs a host port. */
function bridged(
  { networks }: App,
  mappings: readonly ContainerPortMapping[],
): readonly ContainerPortMapping[] {
  const isBridge = networks?.some(({ mode }) => mode === "container/bridge") === true;
  return isBridge ? mappings.map((each) => ({ ...each, hostPort: each.hostPort ?? 0 })) : mappings;
}

/** Drops the fields that do not apply to the check's protocol. */
function finishedCheck(check: AppHealthCheck): AppHealthCheck {
  const { command, ignoreHttp1xx = false, path, port, portIndex, ...common } = check;
  if (command !== undefined) return { ...common, command };
  const protocol = check.protocol ?? "HTTP";
  const isHttp = protocol.endsWith("HTTP") || protocol.endsWith("HTTPS");
  return {
    ...common,
    ...(isHttp && !protocol.startsWith("MESOS_") ? { ignoreHttp1xx } : {}),
    ...(isHttp && path !== undefined ? { path } : {}),
    ...(port === undefined ? {} : { port }),
    ...(portIndex === undefined ? {} : { portIndex }),
  };
}
