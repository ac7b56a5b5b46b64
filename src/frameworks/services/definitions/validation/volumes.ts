// Validation of app volumes.

import { driverOf } from "../../../shared/definitions/named-volumes.ts";
import type {
  AppPersistentVolume,
  AppVolume,
  ExternalVolumeInfo,
  PersistentVolumeInfo,
  Secrets,
  VolumeConstraint,
} from "../../../shared/definitions/types.ts";
import { each, isValidRegex, type Violations, when, within } from "../../../shared/definitions/violations.ts";
import type { DefinitionSettings } from "../settings.ts";
import { hasDuplicates, requireFeature } from "./common.ts";

const RBD_PLUGIN =
  "Docker's volume plugins are not supported, and no existing image can be mounted. For a new volume on Ceph, replace external with name and driver: rbd";

export function* validateVolumes(
  volumes: readonly AppVolume[],
  secrets: Secrets,
  settings: DefinitionSettings,
): Violations {
  const names = volumes.flatMap((volume) => ("external" in volume ? (volume.external.name ?? []) : []));
  yield* when(hasDuplicates(names), "", "Volume names must be unique");
  yield* each("", volumes, function* (volume) {
    if ("persistent" in volume) {
      yield* validatePersistentVolume(volume);
    } else if ("external" in volume) {
      const isNamed = driverOf(volume) === "local";
      yield* when(driverOf(volume) === "rbd", "/external", RBD_PLUGIN);
      if (!isNamed) yield* requireFeature("external_volumes", "", settings);
      if (isNamed || settings.features.has("external_volumes")) {
        yield* within("/external", validateExternalVolume(volume.external));
      }
    } else if ("secret" in volume) {
      yield* requireFeature("secrets", "", settings);
      yield* when(
        !Object.hasOwn(secrets, volume.secret),
        "",
        "volume.secret must refer to an existing secret",
      );
    }
  });
}

function* validatePersistentVolume({ containerPath, mode, persistent }: AppPersistentVolume): Violations {
  const isDots = containerPath === "." || containerPath === "..";
  yield* when(isDots, "/containerPath", "can not be one of (.,..)");
  yield* when(containerPath.includes("/"), "/containerPath", 'value must not contain "/"');
  yield* when(mode !== "RW", "/mode", "does not equal RW");
  yield* within("/persistent", validateDisk(persistent));
}

export function* validateDisk(disk: PersistentVolumeInfo): Violations {
  const { constraints = [], maxSize, profileName, size } = disk;
  const type = diskType(disk);
  yield* when(size === 0, "/size", "got 0, expected more than 0");
  for (const constraint of constraints) yield* within("/constraints", validatePathConstraint(constraint));
  yield* when(type === "root" && constraints.length > 0, "", "Constraints on root volumes are not supported");
  yield* when(type !== "mount" && maxSize !== undefined, "", "Only mount volumes can have maxSize");
  yield* when(maxSize !== undefined && maxSize <= size, "", "Max size must be larger than size");
  yield* when(profileName === "", "/profileName", "must not be empty");
}

/** Only mount disks have profiles, so a profile implies that type. */
export function diskType({ profileName, type }: PersistentVolumeInfo): "root" | "path" | "mount" {
  return type ?? (profileName === undefined ? "root" : "mount");
}

function* validatePathConstraint(constraint: VolumeConstraint): Violations {
  const [field, operator, value] = constraint;
  if (field !== "path" || operator === undefined || value === undefined) {
    yield { path: "", error: `Unsupported constraint ${constraint.join(",")}` };
  } else if (operator !== "LIKE" && operator !== "UNLIKE") {
    yield { path: "", error: "Operator must be one of LIKE, UNLIKE" };
  } else {
    yield* when(!isValidRegex(value), "", "Invalid regular expression");
  }
}

const optionKey = /^[a-z0-9]([-a-z0-9]*[a-z0-9])?\/[A-Za-z0-9]([-A-Za-z0-9._:]*[A-Za-z0-9])?$/;

function* validateExternalVolume(info: ExternalVolumeInfo): Violations {
  if (info.provider === "csi") return;
  const options = "options" in info ? Object.keys(info.options ?? {}) : [];
  yield* when(info.name === undefined, "/name", "must not be empty");
  yield* when(info.provider === undefined, "/provider", "not defined");
  yield* when(info.provider !== undefined && info.provider !== "dvdi", "/provider", "is unknown provider");
  yield* when(
    options.some((key) => !optionKey.test(key)),
    "/options",
    `must match regular expression '${optionKey.source}'`,
  );
  yield* when(!options.includes("dvdi/driver"), '/options("dvdi/driver")', "not defined");
}
