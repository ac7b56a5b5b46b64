// Volumes as the Engine API sees them. Names are relative to the namespace.
import type { VolumeInfo } from "../../../contract/named-volumes.ts";
import type { Uploads } from "../uploads/model.ts";

export interface VolumeSpec {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly options: Readonly<Record<string, string>>;
  readonly driver?: "rbd";
}

export interface VolumeRecord extends VolumeSpec {
  readonly createdAt: number;
  /** Set if the volume has copies of clients' paths. */
  readonly uploads?: Uploads;
}

export interface Volume extends VolumeRecord {
  /** Absent until a container has started with the volume. */
  readonly placed?: VolumeInfo;
  /** Another client of the cluster, such as a service, created the volume. */
  readonly isForeign?: true;
}

/** Whether the volume is shared storage, of which the masters know nothing. */
export function isShared({ options }: Pick<VolumeSpec, "options">): boolean {
  return ["type", "device", "o"].some((key) => Object.hasOwn(options, key));
}

/** A restore can bring a volume to Ceph, so the masters' record comes first. */
export function driverOf(volume: Pick<Volume, "driver" | "placed">): string {
  return (volume.placed ?? volume).driver ?? "local";
}

/** @param name a driver that the request's decoder has accepted */
export function driverField(name: string | undefined): Pick<VolumeSpec, "driver"> {
  return name === "rbd" ? { driver: name } : {};
}

/** For viewers: the mount options may contain a password. */
export function redactOptions(options: VolumeSpec["options"]): VolumeSpec["options"] {
  return options.o === undefined ? options : { ...options, o: "(redacted)" };
}

interface WithDriverOptions {
  readonly VolumeOptions?: { readonly DriverConfig?: { readonly Options?: VolumeSpec["options"] } };
}

/** Accepts the mount requests of containers and of services. */
export function redactMount<Mount extends WithDriverOptions>(mount: Mount): Mount {
  const config = mount.VolumeOptions?.DriverConfig;
  if (config?.Options === undefined) return mount;
  const DriverConfig = { ...config, Options: redactOptions(config.Options) };
  return { ...mount, VolumeOptions: { ...mount.VolumeOptions, DriverConfig } };
}
