// Decides whose share of the pool a connection counts toward.
import type { ThrottledClient } from "../member-throttle.ts";
import { CLIENT_SHARE_MAX, UNAUTHENTICATED_SHARE_MAX } from "./limits.ts";

/** `reserved` is for the cluster's own processes and its admins, `shared` for all other clients and for workloads. */
export type Tier = "unauthenticated" | "shared" | "reserved";

export interface Owner {
  readonly tier: Tier;
  /** Unique, and shown in logs and responses. */
  readonly name: string;
  /** The part of the pool that the owner may fill. */
  readonly shareMax: number;
}

export const UNAUTHENTICATED: Owner = {
  tier: "unauthenticated",
  name: "unauthenticated clients",
  shareMax: UNAUTHENTICATED_SHARE_MAX,
};

/** The clients of an API that requires no authentication. Only their sources tell them apart. */
const ANONYMOUS: Owner = { tier: "shared", name: "anonymous clients", shareMax: 1 };

export function reservedOwner(name: string): Owner {
  return { tier: "reserved", name, shareMax: 1 };
}

export function sharedOwner(name: string): Owner {
  return { tier: "shared", name, shareMax: CLIENT_SHARE_MAX };
}

export function ownerOfNamespace(namespace: string): Owner {
  return sharedOwner(`namespace ${namespace}`);
}

/** Proxied application traffic. It may fill the pool while nobody else needs it. */
export function ownerOfPorts(namespace = ""): Owner {
  return { tier: "shared", name: `ports of /${namespace}`, shareMax: 1 };
}

interface Client extends ThrottledClient {
  readonly executor?: { readonly frameworkId: string };
}

/** @param name the principal of an admitted request, if it has one */
export function ownerOfClient(name: string | null | undefined, client: Client | null | undefined): Owner {
  if (name == null || client == null) return ANONYMOUS;
  const { role, memberships = [], executor } = client;
  if (executor !== undefined) return sharedOwner(`executors of framework ${executor.frameworkId}`);
  if (role !== "member" && role !== "viewer") return reservedOwner(`principal ${name}`);
  if (role === "viewer" || memberships.length === 0) return sharedOwner(`user ${name}`);
  const namespaces = memberships.map(({ namespace }) => namespace);
  return ownerOfNamespace(namespaces.sort().join());
}
