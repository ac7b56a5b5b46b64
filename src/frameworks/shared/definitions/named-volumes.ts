// Named volumes of apps, pods and jobs: which ones a definition mounts, and under which names. A name is scoped by the
// top-level group, so `pgdata` of `/shop/db` is the volume `shop/pgdata`.
import type { StorageOptions } from "../../../contract/container-options/storage.ts";
import {
  isOnAgent,
  isOnCeph,
  parameterVolume,
  type VolumeRequest,
  validateVolumeName,
  validateVolumeOptions,
} from "../../../contract/named-volumes.ts";
import { isObject } from "../../../kernel/is-object.ts";
import {
  bool,
  fail,
  integer,
  object,
  oneOf,
  optional,
  required,
  type Schema,
  text,
  withDefault,
} from "./combinators.ts";
import { megabytes, nonEmptyText, readMode } from "./fields.ts";
import type { AppVolume, Container, NamedVolume, PathId } from "./types.ts";
import { type Violations, when } from "./violations.ts";

const MB_PER_GB = 1024;

/** The release step of `/db` has the path `/db/RELEASE`, and the volumes of `/db`. Users' paths have no uppercase letters. */
export const RELEASE_SEGMENT = "RELEASE";

export const volumeOptions = {
  size: optional(megabytes(integer({ min: 1, max: 2 ** 30 }))),
  noCopy: optional(bool),
  subpath: optional(text()),
  driverOptions: optional(
    object<StorageOptions>({
      type: required(nonEmptyText),
      device: required(nonEmptyText),
      o: optional(text()),
    }),
  ),
  driver: optional(oneOf("local", "rbd")),
};

/** An ignored field would give the user an empty volume in place of the image that it names. */
export function withDriverChecks<Volume>(schema: Schema<Volume>): Schema<Volume> {
  return {
    read(json, path, issues) {
      const error = isObject(json) && !issues.isStored ? driverError(json) : null;
      return error === null ? schema.read(json, path, issues) : fail(issues, path, error);
    },
  };
}

function driverError(fields: Readonly<Record<string, unknown>>): string | null {
  const driver = typeof fields.driver === "string" ? fields.driver.toLowerCase() : "local";
  if (driver === "local") return null;
  if (driver !== "rbd")
    return "the driver must be local or rbd: CSI, Cinder and Docker's volume plugins are not supported";
  const option = ["pool", "image", "options", "driverOptions", "driver_opts"].find(
    (each) => fields[each] != null,
  );
  return option === undefined
    ? null
    : `the driver rbd takes no ${option}: the cluster chooses the pool and the image`;
}

export const namedVolumeSchema = withDriverChecks(
  object<NamedVolume>({
    containerPath: required(nonEmptyText),
    name: required(text()),
    mode: withDefault(readMode, "RW"),
    ...volumeOptions,
  }),
);

/** Returns the request with the name as it is written, or none if the volume is of another kind. */
export function toVolumeRequest(volume: AppVolume): readonly VolumeRequest[] {
  const { containerPath } = volume;
  const readOnly = "mode" in volume && volume.mode === "RO";
  if ("name" in volume) {
    const { name, size, noCopy = false, subpath, driver, driverOptions } = volume;
    const options = {
      ...(size && { sizeMb: size }),
      ...(subpath && { subpath }),
      ...(driver === "rbd" && { driver }),
      ...(driverOptions && { driverOptions }),
    };
    return [{ name, containerPath, readOnly, noCopy, ...options }];
  }
  if (!("external" in volume) || driverOf(volume) !== "local") return [];
  const { name = "", ...external } = volume.external;
  const size = "size" in external && external.size ? { sizeMb: external.size * MB_PER_GB } : {};
  return [{ name, containerPath, readOnly, ...size }];
}

/** The Docker volume driver of an external volume. */
export function driverOf({
  external: { options = {} },
}: Extract<AppVolume, { external: unknown }>): string | undefined {
  return "dvdi/driver" in options ? options["dvdi/driver"]?.trim() : undefined;
}

/** Includes the volumes in Docker parameters. */
function requestsOf({ volumes = [], docker }: Partial<Container> = {}): readonly VolumeRequest[] {
  const parameters = (docker?.parameters ?? []).flatMap((parameter) => parameterVolume(parameter) ?? []);
  return [...volumes.flatMap(toVolumeRequest), ...parameters];
}

/** Returns the container's named volumes under their full names, including shared storage. */
export function scopedVolumes(
  id: PathId,
  container: Partial<Container> | undefined,
): readonly VolumeRequest[] {
  if (container === undefined) return [];
  return requestsOf(container).map((request) => ({ ...request, name: scopedVolumeName(id, request.name) }));
}

export function scopedVolumeName(id: PathId, name: string): string {
  const [, group, child] = id.split("/");
  const scope = child === undefined || child === RELEASE_SEGMENT ? "" : group;
  // A stored definition may have a name with a slash. That name must stay invalid instead of selecting another scope.
  return scope === "" && !name.includes("/") ? name : `${scope}/${name}`;
}

/** Validates the named volumes of one container. */
export function* validateNamedVolumes(
  id: PathId,
  container: Partial<Container> | undefined,
  { hasImage, isOnEveryAgent = false }: { readonly hasImage: boolean; readonly isOnEveryAgent?: boolean },
): Violations {
  const scoped = scopedVolumes(id, container);
  for (const [index, request] of requestsOf(container).entries()) {
    const { name, containerPath, readOnly } = request;
    const error = name.includes("/")
      ? `the volume name "${name}" must not contain "/": a volume belongs to the top-level group of its service or job`
      : (validateVolumeName(name) ??
        validateVolumeName(scoped[index]?.name ?? "") ??
        validateVolumeOptions(request));
    if (error !== null) yield { path: "", error };
    if (!isOnAgent(request)) {
      yield* when(
        !hasImage,
        "",
        `volume ${name} is shared storage, which only a task with an image can mount`,
      );
      continue;
    }
    yield* when(
      !hasImage && (containerPath.startsWith("/") || readOnly === true),
      "",
      `volume ${name} must be writable and have a containerPath relative to the sandbox, because a task without an image runs as a plain process`,
    );
    yield* when(
      isOnEveryAgent,
      "",
      `volume ${name} lives on one agent${isOnCeph(request) ? " at a time" : ""}, so the service cannot run on every agent`,
    );
  }
}
