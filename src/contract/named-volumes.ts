// Named volumes: how a task requests one, what the masters report about them, and where such a task can launch.

import { EPHEMERAL_ATTRIBUTE, ephemeralText } from "../kernel/agents/pools.ts";
import { qualifiedName } from "../kernel/namespaced-names.ts";
import { err, ok, type Result } from "../kernel/result.ts";
import { parseMegabytes } from "../kernel/text/sizes.ts";
import { notOnCephText, type OrphanImages, type PoolSpace } from "../kernel/volumes/rbd.ts";
import { normalizeTarget } from "./container-options/paths.ts";
import { parseStorage, type StorageOptions, splitPassword } from "./container-options/storage.ts";
import type { ContainerInfo, Offer, Parameter, Resource, TaskInfo, Volume } from "./types.ts";

/** The disk space that a new volume reserves unless its request has a size. */
export const VOLUME_SIZE_MB_DEFAULT = 128;
/** The size of a new Ceph volume unless its request has one. */
export const RBD_SIZE_MB_DEFAULT = 1_024;
/** A smaller file system would get no journal. */
const RBD_SIZE_MB_MIN = 16;
export const VOLUMES_PER_TASK_MAX = 64;
const VOLUME_SIZE_MB_MAX = 2 ** 30;
const VOLUME_NAME_CHARACTERS_MAX = 200;
const VOLUME_NAME = /^(?:[A-Za-z0-9][\w.-]*\/)?[A-Za-z0-9][\w.-]*$/;

/** A task's request for a named volume. The first launch creates the volume on the task's agent. */
export interface VolumeRequest {
  /** `NAME` or `SCOPE/NAME`. Each namespace, and outside namespaces each principal, has its own names. */
  readonly name: string;
  /** Absolute in an image, or relative to the sandbox. */
  readonly containerPath: string;
  readonly readOnly?: boolean;
  /** The size of the volume if it is new. Without one, it reserves 128 MB and may grow beyond that. */
  readonly sizeMb?: number;
  /** `rbd` keeps a new volume on Ceph, with 1 GB by default. Without it, an existing volume is used wherever it is. */
  readonly driver?: "rbd";
  /** Do not fill an empty volume from the image. */
  readonly noCopy?: boolean;
  /** Mount only this directory or file of the volume. A missing directory is created. */
  readonly subpath?: string;
  /** Mount shared storage, such as an NFS export. The masters keep no record of it, and any agent can run the task. */
  readonly driverOptions?: StorageOptions;
}

/** A named volume as the masters report it. */
export interface VolumeInfo {
  readonly name: string;
  /** The principal whose frameworks can mount the volume. Empty for frameworks without a principal. */
  readonly owner: string;
  /** The namespace whose tasks mount the volume, whichever principal launches them. */
  readonly namespace?: string;
  readonly sizeMb: number;
  /** The volume is held to its size. Otherwise `sizeMb` is only reserved. */
  readonly isLimited?: true;
  /** Absent until its agent has measured it, and while a Ceph volume is not mounted. */
  readonly usage?: { readonly usedMb: number; readonly capacityMb?: number };
  /** Set for a volume on Ceph. Its agent is the one that it was last assigned to. */
  readonly driver?: "rbd";
  /** Of a Ceph volume: `POOL/IMAGE`. */
  readonly image?: string;
  /** No task on a reachable agent uses this Ceph volume, so a launch on another agent takes it over. */
  readonly isFree?: true;
  /** Why the agent has not mounted this Ceph volume yet. Its tasks wait. */
  readonly waitsFor?: string;
  readonly agentId: string;
  readonly hostname: string;
  /** Set if the agent has a name other than its hostname. */
  readonly agentName?: string;
  /** The data directory, relative to the agent's work directory, or for a Ceph volume to its directory in /run/tepui-ceph. */
  readonly path: string;
  /** Milliseconds since the epoch. */
  readonly createdAt: number;
  /** `unavailable`: the agent is disconnected or deactivated, or a move is ending. `lost`: the agent was removed from the cluster. */
  readonly status: "available" | "unavailable" | "lost";
  /** The code for `reason`. */
  readonly cause?: "restore" | "agent" | "moving";
  /** Why the volume is not available, and what to do about it. */
  readonly reason?: string;
  /** The tasks that mount the volume. */
  readonly users: readonly { readonly frameworkId: string; readonly taskId: string }[];
  /** Set while the volume moves to another agent. */
  readonly move?: {
    /** `copying`: tasks still run. `stopping`: they stop, and the difference is copied. `switched`: it is almost done. */
    readonly phase: "copying" | "stopping" | "switched";
    /** The target. */
    readonly agentId: string;
    readonly hostname: string;
    readonly agentName?: string;
    /** The pass over the files, from 1, and the bytes that it has compared or copied. */
    readonly progress?: {
      readonly pass: number;
      readonly bytes: number;
      /** Why the check of the target has not passed yet. */
      readonly waitsFor?: string;
    };
    /** Names the service whose minimum keeps the move from stopping the volume's tasks. */
    readonly budget?: string;
  };
  /** Why the latest move left the volume where it was. */
  readonly moveFailure?: string;
}

/** The response of `POST /tepui/v1/volumes/move`. */
export interface VolumeMovePlan {
  /** The requested volume, and those that a task mounts together with it. */
  readonly volumes: readonly { readonly name: string; readonly owner: string }[];
  /** The target. */
  readonly agentId: string;
  readonly hostname: string;
  /** Set if the agent has a name other than its hostname. */
  readonly agentName?: string;
  /** Set while the check of the target goes on. `size` means that the choice of the target may still change. */
  readonly pending?: { readonly step: "size" | "target"; readonly reason: string };
  /** Set if a spread constraint lets the tasks start on the target only after the source has been drained. */
  readonly needsDrain?: true;
}

/** The response of `GET /tepui/v1/volumes`. */
export interface VolumeListing {
  readonly volumes: readonly VolumeInfo[];
  /** The ids of the agents whose version has no named volumes. */
  readonly unsupportedAgents: readonly string[];
  /** Absent unless the cluster is configured for Ceph volumes. */
  readonly rbd?: { readonly unsupportedAgents: readonly string[] };
  /** The agents that take fewer new volumes than a task may mount: only `count`, from the namespace or else from anyone. */
  readonly crowdedAgents?: readonly {
    readonly agentId: string;
    readonly namespace?: string;
    readonly count: number;
  }[];
  /** The principals that run the built-in services and jobs; normally one. */
  readonly servicesOwners?: readonly string[];
  /** Only with `?shared=true`. */
  readonly shared?: readonly SharedStorageInfo[];
}

/** The response of `/tepui/v1/ceph`. It never has the key. */
export interface CephInfo {
  /** Null unless Ceph is configured. */
  readonly config: {
    readonly monitors: readonly string[];
    readonly pool: string;
    readonly user: string;
    readonly fsid: string;
    readonly isEncrypted?: true;
  } | null;
  /** How full the pool was at the latest check. */
  readonly space?: PoolSpace;
  /** The volumes that keep earlier settings until their tasks have stopped. */
  readonly outdatedMounts?: readonly string[];
  readonly volumes: number;
  /** The limit on the sum of the sizes of one namespace's Ceph volumes. */
  readonly namespaceMb?: number | null;
  /** How many namespaces have neither that limit nor a quota with a disk limit. */
  readonly unlimitedNamespaces?: number;
  /** The images of removed volumes that no agent has deleted yet. */
  readonly pendingDeletions: readonly { readonly image: string; readonly problem?: string }[];
  /** Only with `?orphans=true`: this cluster's images that no volume has, or why no agent could list them. */
  readonly orphans?: OrphanImages | { readonly error: string };
  /** Only with `?check=true`: whether each connected agent can use the pool. */
  readonly agents?: readonly {
    readonly agentId: string;
    readonly hostname: string;
    readonly agentName?: string;
    readonly error: string | null;
  }[];
}

/** Shared storage that tasks mount. */
export interface SharedStorageInfo extends Pick<VolumeInfo, "name" | "owner" | "users"> {
  readonly type: string;
  readonly device: string;
}

/** Returns the validation error, or null. */
export function validateVolumeName(name: string): string | null {
  return VOLUME_NAME.test(name) && name.length <= VOLUME_NAME_CHARACTERS_MAX
    ? null
    : `Invalid volume name ${JSON.stringify(name.slice(0, VOLUME_NAME_CHARACTERS_MAX))}: expected NAME or SCOPE/NAME, ` +
        `of at most ${VOLUME_NAME_CHARACTERS_MAX} letters, digits, "_", "." and "-", starting with a letter or digit`;
}

/** Parses megabytes, or a size with a unit such as `10G` or `512 MiB`. Returns undefined if the size is invalid. */
export function parseVolumeSize(size: string | number): number | undefined {
  const sizeMb = Math.ceil(parseMegabytes(`${size}`) ?? 0);
  return sizeMb >= 1 && sizeMb <= VOLUME_SIZE_MB_MAX ? sizeMb : undefined;
}

/** The path that ACL rules for services match a volume by. A volume without a scope belongs to the root. */
export function volumePath(name: string): string {
  return name.includes("/") ? `/${name}` : "/";
}

/** Builds the entry for `ContainerInfo.volumes`. A password in the mount options becomes a secret. */
export function namedVolume(request: VolumeRequest): Volume {
  const { name, containerPath, readOnly, sizeMb, noCopy, subpath, driverOptions: storage } = request;
  const { o, password } = splitPassword(storage?.o?.trim() ?? "");
  const values = { type: storage?.type, device: storage?.device, o: o || undefined, subpath, size: sizeMb };
  const parameter = Object.entries({ ...values, nocopy: noCopy || undefined }).flatMap(([key, value]) =>
    value === undefined ? [] : { key, value: `${value}` },
  );
  const options = parameter.length === 0 ? {} : { driver_options: { parameter } };
  return {
    container_path: containerPath,
    mode: readOnly === true ? "RO" : "RW",
    source: {
      type: "DOCKER_VOLUME",
      docker_volume: { driver: request.driver ?? "local", name, ...options },
      ...(password !== undefined && { secret: { type: "VALUE", value: { data: utf8Of(password) } } }),
    },
  };
}

/** The frameworks' cores import this file, and have no TextEncoder. */
function utf8Of(text: string): Uint8Array {
  const units = encodeURIComponent(text.replace(/\p{Cs}/gu, "\uFFFD")).match(/%..|./g) ?? [];
  return Uint8Array.from(units, (unit) =>
    unit.length === 1 ? unit.charCodeAt(0) : Number.parseInt(unit.slice(1), 16),
  );
}

/** Whether one agent at a time has the volume, which is therefore not shared storage. */
export function isOnAgent({ driverOptions }: Pick<VolumeRequest, "driverOptions">): boolean {
  return driverOptions === undefined;
}

export function isSharedStorage(volume: Volume): boolean {
  const request = containerVolume(volume, undefined);
  return request !== null && typeof request !== "string" && !isOnAgent(request);
}

/** Returns the validation error, or null. */
export function validateVolumeOptions({
  name,
  subpath,
  sizeMb,
  driver,
  driverOptions,
}: Omit<VolumeRequest, "containerPath">): string | null {
  if (subpath !== undefined && (subpath.startsWith("/") || normalizeTarget(`x/${subpath}`) === null))
    return `Invalid subpath ${JSON.stringify(subpath)} of volume "${name}": expected a relative path without ".."`;
  if (driver === "rbd" && sizeMb !== undefined && sizeMb < RBD_SIZE_MB_MIN)
    return `Invalid size of volume "${name}": a Ceph volume needs at least ${RBD_SIZE_MB_MIN} MB`;
  if (driverOptions === undefined) return null;
  if (driver === "rbd")
    return `Invalid options of volume "${name}": the driver rbd takes no type, device or o`;
  const storage = parseStorage(driverOptions);
  if (!storage.ok) return `Invalid options of volume "${name}": ${storage.error}`;
  return sizeMb === undefined
    ? null
    : `Invalid options of volume "${name}": shared storage has no size. For a tmpfs, use o=size=100m`;
}

/** Whether this is the default driver. The only other one is `rbd`, which each mount must name itself. */
export function isLocalDriver(driver: string | undefined): boolean {
  return driver === undefined || ["", "local"].includes(driver.trim());
}

/** Returns null for a driver that is not supported. */
function driverField(driver: string | undefined): Pick<VolumeRequest, "driver"> | null {
  if (isLocalDriver(driver)) return {};
  return driver?.trim() === "rbd" ? { driver: "rbd" } : null;
}

/** Returns the volume driver that the container's DockerInfo names. */
export function volumeDriver(container: ContainerInfo | undefined): string | undefined {
  const { volume_driver, parameters } = container?.docker ?? {};
  return parameters?.findLast(({ key }) => key.trim() === "volume-driver")?.value ?? volume_driver;
}

/** Returns the named volumes that the container requests, without shared storage, or the first validation error. */
export function volumeRequests(
  container: ContainerInfo | undefined,
): Result<readonly VolumeRequest[], string> {
  const requests: VolumeRequest[] = [];
  const parameters = container?.docker?.parameters ?? [];
  const driver = volumeDriver(container);
  for (const request of [
    ...(container?.volumes ?? []).map((volume) => containerVolume(volume, driver)),
    ...(isLocalDriver(driver) ? parameters.map(parameterVolume) : []),
  ]) {
    if (request === null) continue;
    if (typeof request === "string") return err(request);
    const error = validateVolumeName(request.name) ?? validateVolumeOptions(request);
    if (error !== null) return err(error);
    if (isOnAgent(request)) requests.push(request);
  }
  return ok(requests);
}

/**
 * Returns null if the entry is not a named volume, and a string if it is an invalid one.
 * @param dockerDriver if DockerInfo names a driver, a relative `host_path` is a volume name, as in Mesos
 */
export function containerVolume(
  volume: Volume,
  dockerDriver: string | undefined,
): VolumeRequest | string | null {
  const { source, host_path, container_path: containerPath, mode } = volume;
  const mount = { containerPath, readOnly: mode === "RO" };
  if (host_path !== undefined) {
    const isName = dockerDriver?.trim() === "local" && source === undefined && !host_path.startsWith("/");
    return isName ? { ...mount, name: host_path } : null;
  }
  if (source?.type !== "DOCKER_VOLUME" || source.docker_volume === undefined) return null;
  const { name, driver, driver_options } = source.docker_volume;
  if (driverField(driver) === null) return null;
  let request: VolumeRequest = { ...mount, name, ...driverField(driver) };
  for (const { key, value } of driver_options?.parameter ?? []) {
    const sizeMb = key === "size" ? parseVolumeSize(value) : undefined;
    if (sizeMb !== undefined) request = { ...request, sizeMb };
    else if (key === "nocopy") request = { ...request, noCopy: value !== "false" };
    else if (key === "subpath") request = { ...request, ...subpathOf(value) };
    else if (key === "type" || key === "device" || key === "o")
      request = {
        ...request,
        driverOptions: { type: "", device: "", ...request.driverOptions, [key]: value },
      };
    else
      return `Invalid option ${key === "size" ? `size=${value}` : key} of volume "${name}": expected size (such as 10G), nocopy, subpath, type, device or o`;
  }
  return validateVolumeOptions(request) ?? request;
}

/** An empty path and `.` mean the whole volume. An invalid path is kept for `validateVolumeOptions`. */
function subpathOf(path = ""): Pick<VolumeRequest, "subpath"> {
  return normalizeTarget(`x/${path}`) === "x" ? {} : { subpath: normalizeTarget(path) ?? path };
}

const VOLUME_FLAGS: ReadonlySet<string> = new Set("ro rw z Z nocopy cached delegated consistent".split(" "));
const MOUNT_KEYS: ReadonlySet<string> = new Set(
  "type source src target destination dst readonly ro volume-nocopy volume-driver volume-subpath".split(" "),
);

/** Returns the request in a Docker `volume` or `mount` parameter, or null if the parameter has none. */
export function parameterVolume({ key, value }: Parameter): VolumeRequest | null {
  const option = key.trim();
  if (option === "mount") return mountVolume(value);
  if (option !== "volume") return null;
  const [name = "", containerPath = "", flagList = "rw", ...rest] = value.trim().split(":");
  const flags = flagList.split(",");
  if (/^[/.~]|^$/.test(name) || containerPath === "" || rest.length > 0) return null;
  if (!flags.every((flag) => VOLUME_FLAGS.has(flag))) return null;
  return { name, containerPath, readOnly: flags.includes("ro"), noCopy: flags.includes("nocopy") };
}

function mountVolume(value: string): VolumeRequest | null {
  const pairs = value.split(",").map((part) => part.trim().split(/=(.*)/s));
  const fields = new Map(pairs.map(([key = "", text]) => [key.toLowerCase(), text]));
  const isSet = (key: string) => fields.has(key) && !["false", "0"].includes(fields.get(key) ?? "");
  const name = fields.get("source") ?? fields.get("src");
  const containerPath = fields.get("target") ?? fields.get("destination") ?? fields.get("dst");
  const driver = driverField(fields.get("volume-driver"));
  if ((fields.get("type") ?? "volume") !== "volume" || driver === null) return null;
  if (name === undefined || containerPath === undefined) return null;
  if (!fields.keys().every((key) => MOUNT_KEYS.has(key))) return null;
  const flags = { readOnly: isSet("readonly") || isSet("ro"), noCopy: isSet("volume-nocopy") };
  return { name, containerPath, ...flags, ...driver, ...subpathOf(fields.get("volume-subpath")) };
}

type VolumeNeed = Pick<VolumeRequest, "name" | "sizeMb" | "driver">;
type Location = Pick<VolumeInfo, "agentId" | "hostname" | "reason" | "namespace" | "driver" | "isFree">;

export function isOnCeph({ driver }: { readonly driver?: string | undefined }): boolean {
  return driver === "rbd";
}

/** Returns why no agent can mount the volume with the requested driver, or null. */
export function driverProblem(
  request: VolumeNeed,
  existing: Pick<VolumeInfo, "driver"> | undefined,
  rbd: VolumeListing["rbd"],
): string | null {
  const { name } = request;
  if (!isOnCeph(request)) return null;
  if (rbd === undefined)
    return `Volume "${name}" needs Ceph, which is not configured. An admin must run: tepui volume ceph`;
  return existing === undefined || isOnCeph(existing) ? null : notOnCephText(request);
}

const NO_ROOM_FOR_VOLUMES = "at its limit of volumes, or at the namespace's share of it";

/** Returns the ids of the agents that cannot take `count` more volumes for a task in the role. */
export function agentsWithoutRoom(
  crowded: VolumeListing["crowdedAgents"] = [],
  role: string,
  count: number,
): readonly string[] {
  const [own] = role.split("/");
  return crowded.flatMap(({ agentId, namespace = own, count: room }) =>
    namespace === own && room < count ? agentId : [],
  );
}

/** Decides which offers suit a task with named volumes. Create one for each batch of offers. */
export class VolumePlacement {
  readonly #locations: Map<string, Location> | undefined;
  readonly #unsupportedAgents: ReadonlySet<string>;
  /** The disk space of the volumes claimed so far, by agent. */
  readonly #claimedMb = new Map<string, number>();
  /** The part of it that comes from each offer. */
  readonly #claimedMbByOffer = new Map<string, number>();
  readonly #claimedCounts = new Map<string, number>();
  readonly #crowdedAgents: VolumeListing["crowdedAgents"];
  readonly #rbd: VolumeListing["rbd"];

  /** @param listing the framework's own volumes; undefined if they could not be read */
  constructor(listing: VolumeListing | undefined) {
    this.#locations = listing && new Map(listing.volumes.map((volume) => [volume.name, volume]));
    this.#unsupportedAgents = new Set(listing?.unsupportedAgents);
    this.#crowdedAgents = listing?.crowdedAgents;
    this.#rbd = listing?.rbd;
  }

  /** Returns why a task with these volumes cannot launch on the offer, or null if it can. */
  check(
    requests: readonly VolumeNeed[],
    offer: Pick<Offer, "agent_id" | "resources" | "attributes"> & Partial<Pick<Offer, "id">>,
  ): string | null {
    if (requests.length === 0) return null;
    if (this.#locations === undefined) return "The list of volumes has not been read from the masters yet";
    const agentId = offer.agent_id.value;
    const resolved = this.#resolve(requests, offer);
    for (const request of resolved) {
      const refusal = this.#checkLocation(request, agentId);
      if (refusal !== null) return refusal;
    }
    if (this.#unsupportedAgents.has(agentId)) return "The agent's version does not support named volumes";
    const added = this.#newSizes(resolved);
    const takenMb = this.#claimedMbByOffer.get(offer.id?.value ?? "") ?? 0;
    if (added.length === 0)
      return takenMb <= unreservedDiskMb(offer.resources ?? [])
        ? null
        : `New volumes take ${takenMb} MB of the offer's disk`;
    const ephemeral = offer.attributes?.find(({ name }) => name === EPHEMERAL_ATTRIBUTE);
    if (ephemeral !== undefined) return `The agent is ${ephemeralText(ephemeral.text?.value ?? "")}`;
    const role = offer.resources?.[0]?.allocation_info?.role ?? "";
    const count = added.length + (this.#claimedCounts.get(agentId) ?? 0);
    if (agentsWithoutRoom(this.#crowdedAgents, role, count).includes(agentId))
      return `The agent is ${NO_ROOM_FOR_VOLUMES}`;
    const neededMb = sumOf(added);
    const freeMb = unreservedDiskMb(offer.resources ?? []) - (this.#claimedMb.get(agentId) ?? 0);
    return neededMb <= freeMb ? null : `A new volume needs ${neededMb} MB of unreserved disk`;
  }

  /** Records a launch, so that later tasks follow the volumes that it creates or takes over. */
  claim(
    given: readonly VolumeNeed[],
    offer: Pick<Offer, "agent_id" | "hostname" | "resources"> & Partial<Pick<Offer, "id">>,
  ): void {
    const { id, agent_id, hostname } = offer;
    const requests = this.#resolve(given, offer);
    const agentId = agent_id.value;
    const added = this.#newSizes(requests);
    this.#claimedMb.set(agentId, (this.#claimedMb.get(agentId) ?? 0) + sumOf(added));
    if (id !== undefined && added.length > 0)
      this.#claimedMbByOffer.set(id.value, (this.#claimedMbByOffer.get(id.value) ?? 0) + sumOf(added));
    this.#claimedCounts.set(agentId, (this.#claimedCounts.get(agentId) ?? 0) + added.length);
    for (const { name, driver } of requests) {
      const { isFree, ...known } = this.#locations?.get(name) ?? { isFree: true, ...(driver && { driver }) };
      if (isFree) this.#locations?.set(name, { ...known, agentId, hostname });
    }
  }

  #checkLocation(request: VolumeNeed, agentId: string): string | null {
    const location = this.#locations?.get(request.name);
    const problem = driverProblem(request, location, this.#rbd) ?? location?.reason;
    if (problem !== undefined) return problem;
    if (location !== undefined && !location.isFree && location.agentId !== agentId)
      return `Volume "${request.name}" is on agent ${location.hostname}`;
    return isOnCeph(location ?? request) && this.#rbd?.unsupportedAgents.includes(agentId)
      ? "The agent cannot attach Ceph volumes, which needs ceph-common, the kernel module rbd and a connection to Ceph"
      : null;
  }

  /** In an offer to a role of the namespace `shop`, `data` means `shop/data`. */
  #resolve(
    requests: readonly VolumeNeed[],
    { resources = [] }: Pick<Offer, "resources">,
  ): readonly VolumeNeed[] {
    const [namespace = ""] = (resources[0]?.allocation_info?.role ?? "").split("/");
    return requests.map((request) => {
      const name = qualifiedName(namespace, request.name);
      const isInNamespace =
        this.#locations?.has(request.name) === false && this.#locations.get(name)?.namespace !== undefined;
      return isInNamespace ? { ...request, name } : request;
    });
  }

  #newSizes(requests: readonly VolumeNeed[]): readonly number[] {
    const missing = requests.filter((each) => !isOnCeph(each) && this.#locations?.has(each.name) !== true);
    const sizes = new Map(missing.map(({ name, sizeMb }) => [name, sizeMb ?? VOLUME_SIZE_MB_DEFAULT]));
    return [...sizes.values()];
  }
}

function sumOf(sizes: readonly number[]): number {
  return sizes.reduce((all, each) => all + each, 0);
}

function unreservedDiskMb(resources: readonly Resource[]): number {
  return resources
    .filter(({ name, disk, revocable }) => name === "disk" && disk === undefined && revocable === undefined)
    .filter(({ role = "*", reservations = [] }) => role === "*" && reservations.length === 0)
    .reduce((all, { scalar }) => all + (scalar?.value ?? 0), 0);
}

/**
 * The part of a task's container whose named volumes the agent links into the sandbox of its custom executor: those with a
 * relative path, if neither the task nor the executor has an image. The executor interprets the rest.
 */
export function linkedVolumes({
  container,
  executor,
}: Pick<TaskInfo, "container" | "executor">): ContainerInfo | undefined {
  const isPlain = (each?: ContainerInfo) => each?.type !== "DOCKER" && each?.mesos?.image === undefined;
  if (
    container === undefined ||
    executor === undefined ||
    !isPlain(container) ||
    !isPlain(executor.container)
  )
    return undefined;
  return {
    type: "MESOS",
    volumes: (container.volumes ?? []).filter((each) => !each.container_path.startsWith("/")),
  };
}
