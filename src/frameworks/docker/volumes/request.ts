// Validates the name and the options of a new volume.
import { parseBytes } from "../../../contract/container-options/docker-values.ts";
import {
  parseVolumeSize,
  type VolumeRequest,
  validateVolumeName,
  validateVolumeOptions,
} from "../../../contract/named-volumes.ts";
import type { Random } from "../../../kernel/ports.ts";
import { honored, objectOf, opaque, refused, text, textMap } from "../containers/request/decode.ts";
import { invalid } from "../http/errors.ts";
import { driverField, isShared, type VolumeSpec } from "./model.ts";

/** Docker's mark of a volume that has a generated name. */
export const ANONYMOUS_LABEL = "com.docker.volume.anonymous";

export const VOLUME_DRIVER = refused(
  text,
  'the volume drivers are "local" and "rbd", and agents run no volume plugins',
  "local",
  "rbd",
);

const VOLUME_REQUEST = objectOf({
  Name: honored(text),
  Driver: VOLUME_DRIVER,
  DriverOpts: honored(textMap),
  Labels: honored(textMap),
  ClusterVolumeSpec: refused(opaque, "agents have no CSI plugins"),
});

export type VolumeOptions = Pick<VolumeRequest, "sizeMb" | "driver" | "driverOptions">;

interface CreateRequest {
  readonly Name?: string;
  readonly Driver?: string;
  readonly DriverOpts?: VolumeSpec["options"];
  readonly Labels?: VolumeSpec["labels"];
}

/** The response has no warnings, so an unknown field is an error. */
export function parseVolumeRequest(body: unknown, random: Random): VolumeSpec {
  const reject = (warning: string) => {
    throw invalid(warning.replace(" is ignored:", " is not supported:"));
  };
  const {
    Name,
    Driver,
    DriverOpts = {},
    Labels = {},
  } = VOLUME_REQUEST.decode(body, "", reject) as CreateRequest;
  if (Name !== undefined) checkVolumeName(Name);
  return completeVolume(
    {
      ...(Name === undefined ? {} : { name: Name }),
      labels: Labels,
      options: DriverOpts,
      ...driverField(Driver),
    },
    random,
  );
}

export function completeVolume(
  { name, labels = {}, options = {}, driver }: Partial<VolumeSpec>,
  random: Random,
): VolumeSpec {
  const spec = { name: name ?? "", labels, options, ...driverField(driver) };
  parseVolumeOptions(spec);
  if (name !== undefined) return spec;
  return { ...spec, name: randomId(random), labels: { ...labels, [ANONYMOUS_LABEL]: "" } };
}

export function checkVolumeName(name: string): void {
  if (name.length === 1)
    throw invalid(
      `create ${name}: volume name is too short, names should be at least two alphanumeric characters`,
    );
  if (!/^[a-zA-Z0-9][\w.-]+$/.test(name))
    throw invalid(
      `create ${name}: "${name}" includes invalid characters for a local volume name, only "[a-zA-Z0-9][a-zA-Z0-9_.-]" are allowed. If you intended to pass a host directory, use absolute path`,
    );
}

/** @param name with its namespace, which counts toward the length */
export function checkClusterName(name: string): void {
  const problem = validateVolumeName(name);
  if (problem !== null) throw invalid(problem);
}

/** As in Docker, a size without a unit is in bytes. */
export function parseVolumeOptions({ name, options, driver }: Omit<VolumeSpec, "labels">): VolumeOptions {
  const { size, type, device, o, ...others } = options;
  const [other] = Object.keys(others);
  const hint =
    driver === undefined
      ? ""
      : ": the driver rbd takes only size, because the cluster chooses the pool and the image";
  if (other !== undefined) throw invalid(`create ${name}: invalid option: "${other}"${hint}`);
  const parsed = {
    ...driverField(driver),
    ...(size !== undefined && { sizeMb: parseSize(size) }),
    ...(isShared({ options }) && {
      driverOptions: { type: type ?? "", device: device ?? "", ...(o && { o }) },
    }),
  };
  checkVolumeOptions({ name, ...parsed });
  return parsed;
}

export function checkVolumeOptions(request: Omit<VolumeRequest, "containerPath">): void {
  const problem = validateVolumeOptions(request);
  if (problem !== null) throw invalid(problem);
}

function parseSize(size: string): number {
  const bytes = parseBytes(size);
  const sizeMb = bytes ? parseVolumeSize(Math.ceil(bytes / 2 ** 20)) : undefined;
  if (sizeMb === undefined) throw invalid(`invalid volume option size=${size}: expected a size such as 10G`);
  return sizeMb;
}

/** 64 hexadecimal digits. The first twelve are a container's hostname, and resolvers take a number for an IP address. */
export function randomId(random: Random): string {
  const id = Array.from({ length: 8 }, () => random.uint32().toString(16).padStart(8, "0")).join("");
  return /^\d{12}/.test(id) ? `a${id.slice(1)}` : id;
}
