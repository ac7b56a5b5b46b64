// What the services process gives to the Kubernetes clusters that it hosts.
import type { Clock, Logger, Random } from "../../../kernel/ports.ts";
import type { PortRange } from "../../../placement/resources/ports.ts";
import type { Platform } from "../../sdk/index.ts";
import type { Registry } from "./registry.ts";

export interface HostingOptions {
  readonly masters: readonly string[];
  readonly platform: Platform;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** `host:port` of this process's API, which is known once it listens. */
  gateway(): string;
  /** The host ports that load balancers may publish. */
  readonly publishedPorts: readonly PortRange[];
  /** The configured ports of this process and the masters. */
  ownPorts(): readonly number[];
  /** See `Gate.isCurrent`. */
  isCurrent(): Promise<boolean>;
  /** See `Gate.isRevoked`. */
  isRevoked(holder: object, path: string): Promise<boolean>;
  /** The reason that `tepui why` gives for a framework's demand, if it knows one. */
  explainDemand(framework: string, demand: string, role: string): Promise<string | undefined>;
}

export interface ClusterOptions extends HostingOptions {
  readonly registry: Registry;
  readonly leaseVersion: number;
  /** The agents that are nodes of other clusters: the cluster's name by agent id. */
  foreignNodes(): ReadonlyMap<string, string>;
}
