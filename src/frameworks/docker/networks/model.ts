// Docker's networks. Each is a named network of the cluster network, except for the built-in ones.
import { createHash } from "node:crypto";
import { CLUSTER_NETWORK } from "../../../contract/cluster-network.ts";
import type { Container, Endpoint, Subnet } from "../model.ts";
import type { IpamConfig } from "./subnets.ts";

/** What a create request defines. */
export interface NetworkRequest {
  readonly name: string;
  readonly driver: "bridge" | "overlay" | "host" | "null";
  readonly scope: "local" | "swarm";
  readonly isInternal: boolean;
  readonly isAttachable: boolean;
  readonly options: Readonly<Record<string, string>>;
  readonly labels: Readonly<Record<string, string>>;
  readonly subnet?: Subnet;
  /** `IPAM.Config` as requested, with the entries that have no effect. */
  readonly ipam?: readonly IpamConfig[];
  /** Set if a stack has created it. Its services report them, because the CLI does not. */
  readonly warnings?: readonly string[];
}

export interface Network extends NetworkRequest {
  readonly id: string;
  readonly namespace: string;
  readonly createdAt: number;
  /** The name of the network in tasks. */
  readonly taskNetwork: string;
  /** The named network existed before, so it outlives this one. */
  readonly isAdopted?: true;
}

const BUILT_IN_DRIVERS = { bridge: "bridge", host: "host", none: "null" } as const;

export function isBuiltIn({ name }: Pick<Endpoint, "name">): boolean {
  return Object.hasOwn(BUILT_IN_DRIVERS, name);
}

/** False for `host` and `none`. */
export function givesAddress({ name }: Pick<Endpoint, "name">): boolean {
  return name !== "host" && name !== "none";
}

export function digestOf(...parts: readonly string[]): string {
  return createHash("sha256").update(parts.join("\n")).digest("hex");
}

export function builtInNetworks(namespace: string): readonly Network[] {
  return Object.entries(BUILT_IN_DRIVERS).map(([name, driver]) => ({
    id: digestOf("network", namespace, name),
    namespace,
    name,
    driver,
    scope: "local",
    isInternal: false,
    isAttachable: false,
    options: {},
    labels: {},
    createdAt: 0,
    taskNetwork: name === "bridge" ? CLUSTER_NETWORK : name,
  }));
}

/** Docker accepts any name, and Tepui does not. */
export function taskNetworkOf(name: string): string {
  const isUsable = /^[A-Za-z0-9][\w.-]{0,127}$/.test(name) && name !== CLUSTER_NETWORK;
  return isUsable ? name : `docker-${digestOf(name).slice(0, 16)}`;
}

/** A link is `NAME`, `NAME:ALIAS`, or `/NAME:/CONTAINER/ALIAS` as inspect shows it. */
export function splitLink(link: string) {
  const [target = "", path = target, excess] = link.trim().replace(/^\//, "").split(":");
  return { target, alias: path.slice(path.lastIndexOf("/") + 1), excess };
}

/** Whether the container has a running task, and so an address. */
export function isAttached({ status }: Container): boolean {
  return status === "running" || status === "paused";
}
