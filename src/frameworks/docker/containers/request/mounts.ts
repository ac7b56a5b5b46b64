// Combines Binds, Mounts, VolumesFrom, Tmpfs and the configuration's Volumes into the mounts of a container.
import { posix } from "node:path";
import { invalid } from "../../http/errors.ts";
import type { Container, ContainerMount } from "../../model.ts";
import { driverField, driverOf, type VolumeSpec } from "../../volumes/model.ts";
import { checkVolumeName, checkVolumeOptions, type VolumeOptions } from "../../volumes/request.ts";
import type { ContainerConfig, HostConfig, MountRequest } from "../api-types.ts";
import { isDockerSocket } from "../bind-advice.ts";
import { isDeepZero } from "./decode.ts";

export interface MountContext {
  /** Whether the client's machine is an agent. Only then is the missing source of a bind mount created. */
  readonly isLocal: boolean;
  isApiSocket(source: string): boolean;
  findContainer(reference: string): Container;
  /** Registers a volume, which is created unless it exists. Without a name, it is anonymous. */
  useVolume(volume: Partial<VolumeSpec>): VolumeOptions & { readonly name: string };
}

const PROPAGATIONS = ["private", "rprivate", "shared", "rshared", "slave", "rslave"];
/** At most one flag of each group is allowed. SELinux labels and consistency levels have no effect on agents. */
const MODE_GROUPS = [
  ["rw", "ro"],
  ["z", "Z"],
  ["nocopy"],
  ["consistent", "cached", "delegated"],
  PROPAGATIONS,
];

export function mountsOf(
  config: ContainerConfig,
  host: HostConfig,
  context: MountContext,
): readonly ContainerMount[] {
  const tmpfs = Object.keys(host.Tmpfs ?? {}).map((path) => destinationOf(path, ""));
  const own = [
    ...(host.Binds ?? []).map((spec) => parseBind(spec, context)),
    ...(host.Mounts ?? []).map((request) => parseMount(request, context)),
  ];
  const taken = new Set<string>();
  for (const path of [...tmpfs, ...own.map(({ Destination }) => Destination)]) {
    if (taken.has(path)) throw invalid(`Duplicate mount point: ${path}`);
    taken.add(path);
  }
  const mounts = new Map<string, ContainerMount>();
  for (const mount of (host.VolumesFrom ?? []).flatMap((spec) => inheritedMounts(spec, context)))
    if (!taken.has(mount.Destination)) mounts.set(mount.Destination, mount);
  for (const mount of own) {
    const isApiSocket = mount.Type === "bind" && context.isApiSocket(mount.Source);
    mounts.set(mount.Destination, isApiSocket ? { ...mount, options: { isApiSocket } } : mount);
  }
  for (const path of Object.keys(config.Volumes ?? {})) {
    const destination = destinationOf(posix.resolve("/", path), "");
    if (!mounts.has(destination) && !taken.has(destination))
      mounts.set(destination, volumeMount({}, { Destination: destination, Mode: "", RW: true }, {}, context));
  }
  return [...mounts.values()];
}

/** @param prefix precedes the error message */
function destinationOf(path: string, prefix: string): string {
  if (!path.startsWith("/"))
    throw invalid(`${prefix}invalid mount path: '${path}' mount path must be absolute`);
  const destination = posix.resolve(path);
  if (destination === "/") throw invalid(`${prefix}invalid specification: destination can't be '/'`);
  return destination;
}

function configError(type: string): string {
  return `invalid mount config for type "${type}": `;
}

/** `DESTINATION`, `SOURCE:DESTINATION` or `SOURCE:DESTINATION:MODE`. */
function parseBind(spec: string, context: MountContext): ContainerMount {
  const parts = spec.split(":");
  const [source, path = "", Mode = ""] = parts.length === 1 ? [undefined, spec] : parts;
  const problem = `invalid volume specification: '${spec}'`;
  if (parts.length > 3 || source === "" || path === "") throw invalid(problem);
  const flags = parseMode(Mode);
  const isBind = source?.startsWith("/") === true;
  const prefix = `${problem}: ${configError(isBind ? "bind" : "volume")}`;
  const common = { Destination: destinationOf(path, prefix), Mode, RW: !flags.includes("ro") };
  const propagation = flags.find((flag) => PROPAGATIONS.includes(flag));
  const noCopy = flags.includes("nocopy");
  if (isBind && noCopy) throw invalid(`${prefix}field VolumeOptions must not be specified`);
  if (isBind) return bindMount(source, common, propagation, context.isLocal);
  if (propagation !== undefined) throw invalid(`${prefix}field BindOptions must not be specified`);
  if (source === undefined) return volumeMount({}, common, { noCopy }, context);
  return volumeMount({ name: source }, { ...common, Mode: Mode || "z" }, { noCopy }, context);
}

function parseMode(mode: string): readonly string[] {
  const flags = mode === "" ? [] : mode.split(",");
  const groups = new Set(flags.map((flag) => MODE_GROUPS.find((group) => group.includes(flag))));
  if (groups.has(undefined) || groups.size < flags.length) throw invalid(`invalid mode: ${mode}`);
  return flags;
}

type Common = Pick<ContainerMount, "Destination" | "Mode" | "RW">;

const OPTIONS_OF_TYPE = { bind: "BindOptions", volume: "VolumeOptions", tmpfs: "TmpfsOptions" } as const;

function parseMount(request: MountRequest, context: MountContext): ContainerMount {
  const { Type = "", Target, ReadOnly = false } = request;
  const prefix = configError(Type);
  if (Target === undefined) throw invalid(`${prefix}field Target must not be empty`);
  const common = { Destination: destinationOf(Target, prefix), Mode: "", RW: !ReadOnly };
  if (Type !== "bind" && Type !== "volume" && Type !== "tmpfs") throw invalid(`${prefix}mount type unknown`);
  for (const [type, field] of Object.entries(OPTIONS_OF_TYPE))
    if (type !== Type && !isDeepZero(request[field]))
      throw invalid(`${field} must not be specified on mount type "${Type}"`);
  if (Type === "bind") return parseBindMount(request, common, context);
  return Type === "volume" ? parseVolumeMount(request, common, context) : parseTmpfsMount(request, common);
}

function parseBindMount({ Source, BindOptions = {} }: MountRequest, common: Common, context: MountContext) {
  const prefix = configError("bind");
  const { Propagation, CreateMountpoint = false } = BindOptions;
  if (Source === undefined) throw invalid(`${prefix}field Source must not be empty`);
  if (!Source.startsWith("/"))
    throw invalid(`${prefix}invalid mount path: '${Source}' mount path must be absolute`);
  if (Propagation !== undefined && !PROPAGATIONS.includes(Propagation))
    throw invalid(`${prefix}invalid propagation mode: ${Propagation}`);
  return bindMount(Source, common, Propagation, CreateMountpoint && context.isLocal);
}

function parseVolumeMount(
  { Source, VolumeOptions = {} }: MountRequest,
  common: Common,
  context: MountContext,
) {
  const { NoCopy = false, Subpath, Labels = {}, DriverConfig: { Name, Options = {} } = {} } = VolumeOptions;
  if (Source === undefined && !common.RW)
    throw invalid(`${configError("volume")}must not set ReadOnly mode when using anonymous volumes`);
  if (Source === undefined && Subpath !== undefined)
    throw invalid(`${configError("volume")}must not set Subpath when using anonymous volumes`);
  const volume = {
    ...(Source === undefined ? {} : { name: Source }),
    labels: Labels,
    options: Options,
    ...driverField(Name),
  };
  return volumeMount(volume, { ...common, Mode: "z" }, { noCopy: NoCopy, subpath: Subpath }, context);
}

function parseTmpfsMount({ Source, TmpfsOptions = {} }: MountRequest, common: Common): ContainerMount {
  if (Source !== undefined) throw invalid(`${configError("tmpfs")}field Source must not be specified`);
  const { SizeBytes, Mode } = TmpfsOptions;
  const options = [
    ...(common.RW ? [] : ["ro"]),
    ...(Mode === undefined ? [] : [`mode=${Mode.toString(8)}`]),
    ...(SizeBytes === undefined ? [] : [`size=${SizeBytes}`]),
  ];
  return { Type: "tmpfs", Source: "", ...common, Propagation: "", options: { tmpfs: options.join(",") } };
}

function bindMount(
  path: string,
  common: Common,
  propagation: string | undefined,
  mayCreate: boolean,
): ContainerMount {
  const Source = posix.resolve(path);
  // A directory in place of the socket would keep Docker from starting on that machine.
  const createsSource = mayCreate && !isDockerSocket(Source);
  return {
    Type: "bind",
    Source,
    ...common,
    Propagation: propagation ?? "rprivate",
    options: { createsSource },
  };
}

function volumeMount(
  volume: Partial<VolumeSpec>,
  common: Common,
  { noCopy, subpath }: { readonly noCopy?: boolean; readonly subpath?: string | undefined },
  context: MountContext,
): ContainerMount {
  if (volume.name !== undefined) checkVolumeName(volume.name);
  const { name, ...own } = context.useVolume(volume);
  const options = { ...(noCopy && { noCopy }), ...(subpath && { subpath }), ...own };
  checkVolumeOptions({ name, ...options });
  return {
    Type: "volume",
    Name: name,
    Source: "",
    ...common,
    Driver: driverOf(own),
    Propagation: "",
    options,
  };
}

/** `CONTAINER`, `CONTAINER:ro` or `CONTAINER:rw`. */
function inheritedMounts(spec: string, context: MountContext): readonly ContainerMount[] {
  const [reference = "", mode = "rw"] = spec.split(/:(.*)/s);
  if (mode !== "rw" && mode !== "ro") throw invalid(`invalid mode: ${mode}`);
  const { mounts } = context.findContainer(reference).definition;
  return mounts
    .filter(({ Type }) => Type !== "tmpfs")
    .map((mount) => ({ ...mount, Mode: "", RW: mount.RW && mode === "rw" }));
}
