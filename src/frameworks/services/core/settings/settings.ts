// The one form in which the scheduler reads a definition, whether it is an app or a pod, and whether a field or a label sets a value.

import { readLabel } from "../../../../contract/labels.ts";
import { HANDOVER_LABEL } from "../../../../kernel/declarations/handover-label.ts";
import type {
  AppConstraint,
  Constraint,
  PathId,
  PersistentVolumeInfo,
  ReadMode,
} from "../../../shared/definitions/types.ts";
import type {
  AppDefinition,
  AppHealthCheck,
  PodDefinition,
  UnreachableStrategy,
} from "../../definitions/types.ts";
import type { RunSpec } from "../../model.ts";
import { type LabelSettings, parseLabels } from "./labels.ts";

export type ServiceSettings = LabelSettings & FieldSettings;

interface FieldSettings {
  /** An app has one. */
  readonly containers: readonly ContainerSettings[];
  readonly upgrade: Upgrade;
  readonly backoff: Backoff;
  readonly unreachableStrategy: UnreachableStrategy | undefined;
  readonly isOldestFirst: boolean;
  readonly constraints: readonly (Constraint | AppConstraint)[];
  /** The roles whose resources it may use. Empty means the default. */
  readonly acceptedRoles: readonly string[];
  /** They pin each instance to an agent. */
  readonly persistentVolumes: readonly PersistentVolume[];
  /** With RELAUNCH_AFTER_TIMEOUT: how long an instance waits for its persistent volumes before it is replaced. */
  readonly relaunchTimeoutMs?: number | undefined;
  /** Apps and groups that must be deployed first. Only apps have these and the following. */
  readonly dependencies: readonly PathId[];
  readonly healthChecks: readonly AppHealthCheck[];
  readonly readinessChecks: NonNullable<AppDefinition["readinessChecks"]>;
}

interface ContainerSettings {
  /** Absent for an app. */
  readonly name?: string;
  /** `isForced`: the definition asks for a pull at every launch. */
  readonly image: { readonly name: string; readonly isForced: boolean } | undefined;
  readonly mem: number;
  readonly hasHealthCheck: boolean;
  /** Overrides that of the service. */
  readonly handoverSeconds?: number | undefined;
}

export interface Upgrade {
  readonly minimumHealthCapacity: number;
  readonly maximumOverCapacity: number;
}

export interface Backoff {
  readonly ms: number;
  readonly factor: number;
  readonly msMax: number;
}

export interface PersistentVolume {
  readonly containerPath: string;
  readonly mode: ReadMode;
  readonly info: PersistentVolumeInfo;
}

/** Definitions are immutable, and each step reads the settings of many. */
const PARSED = new WeakMap<RunSpec["definition"], ServiceSettings>();

export function settingsOf({ kind, definition }: RunSpec): ServiceSettings {
  const known = PARSED.get(definition);
  if (known !== undefined) return known;
  const labels = parseLabels(definition.labels ?? {}, kind === "app");
  const settings = {
    ...labels,
    ...(kind === "app" ? parseApp(definition) : parsePod(definition)),
    priority: definition.priority ?? labels.priority,
  };
  PARSED.set(definition, settings);
  return settings;
}

function parseApp(app: AppDefinition): FieldSettings {
  const { container, residency, healthChecks = [] } = app;
  const image = container?.docker && {
    name: container.docker.image,
    isForced: container.docker.forcePullImage === true,
  };
  return {
    containers: [{ image, mem: app.mem, hasHealthCheck: healthChecks.length > 0 }],
    upgrade: parseUpgrade(app.upgradeStrategy),
    backoff: {
      ms: app.backoffSeconds * 1_000,
      factor: app.backoffFactor,
      msMax: app.maxLaunchDelaySeconds * 1_000,
    },
    unreachableStrategy: app.unreachableStrategy,
    isOldestFirst: app.killSelection === "OLDEST_FIRST",
    constraints: app.constraints ?? [],
    acceptedRoles: app.acceptedResourceRoles ?? [],
    persistentVolumes: (container?.volumes ?? []).flatMap((volume) =>
      "persistent" in volume
        ? { containerPath: volume.containerPath, mode: volume.mode, info: volume.persistent }
        : [],
    ),
    relaunchTimeoutMs:
      residency?.taskLostBehavior === "RELAUNCH_AFTER_TIMEOUT"
        ? residency.relaunchEscalationTimeoutSeconds * 1_000
        : undefined,
    dependencies: app.dependencies ?? [],
    healthChecks,
    readinessChecks: app.readinessChecks ?? [],
  };
}

function parsePod({ containers, scheduling, volumes = [] }: PodDefinition): FieldSettings {
  const { backoff = 1, backoffFactor = 1.15, maxLaunchDelay = 300 } = scheduling?.backoff ?? {};
  return {
    containers: containers.map(({ name, image, resources, healthCheck, labels }) => ({
      name,
      image: image && { name: image.id, isForced: image.forcePull === true },
      mem: resources.mem,
      hasHealthCheck: healthCheck !== undefined,
      handoverSeconds: readLabel(labels, HANDOVER_LABEL),
    })),
    upgrade: parseUpgrade(scheduling?.upgrade),
    backoff: { ms: backoff * 1_000, factor: backoffFactor, msMax: maxLaunchDelay * 1_000 },
    unreachableStrategy: scheduling?.unreachableStrategy,
    isOldestFirst: scheduling?.killSelection === "OLDEST_FIRST",
    constraints: scheduling?.placement?.constraints ?? [],
    acceptedRoles: scheduling?.placement?.acceptedResourceRoles ?? [],
    // Containers mount the volume from the pod's sandbox.
    persistentVolumes: volumes.flatMap((volume) =>
      "persistent" in volume
        ? { containerPath: volume.name, mode: "RW" as const, info: volume.persistent }
        : [],
    ),
    dependencies: [],
    healthChecks: [],
    readinessChecks: [],
  };
}

function parseUpgrade({
  minimumHealthCapacity = 1,
  maximumOverCapacity = 1,
}: Partial<Upgrade> = {}): Upgrade {
  return { minimumHealthCapacity, maximumOverCapacity };
}
