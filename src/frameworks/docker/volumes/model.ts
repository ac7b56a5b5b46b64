// Volumes as the Engine API sees them. Names are relative to the namespace.
import type { VolumeInfo } from "../../../contract/named-volumes.ts";

export interface VolumeSpec {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly options: Readonly<Record<string, string>>;
}

export interface VolumeRecord extends VolumeSpec {
  readonly createdAt: number;
}

export interface Volume extends VolumeRecord {
  /** Absent until a container has started with the volume. */
  readonly placed?: VolumeInfo;
  /** Another client of the cluster, such as a service, created the volume. */
  readonly isForeign?: true;
}
