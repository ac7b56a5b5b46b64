// The state of an upgrade.

export interface ProcessVersion {
  readonly kind: "master" | "services" | "agent" | "ingress";
  /** A master's id, or a host. */
  readonly name: string;
  /** Such as `0.13.0+1a2b3c4d`, with the commit after the plus sign. Null if the process does not respond. */
  readonly version: string | null;
}

/** The response of GET and POST /tepui/v1/upgrade. */
export interface UpgradeView {
  /** The log format that the cluster writes. */
  readonly format: number;
  /** The newest format that the leader reads. */
  readonly newestFormat: number;
  /** The agents, and the services processes that are connected to the leader. */
  readonly processes: readonly ProcessVersion[];
}

/** What all releases up to log format 12 call themselves. */
export const UNNUMBERED_RELEASE = "0.1.0";

export { readsFormat } from "../../kernel/text/versions.ts";
