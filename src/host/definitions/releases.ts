// The requests that release, roll back and remove an application.
import type { ApplicationView, ReleaseRequest, ReleaseResponse } from "../../contract/calls/releases.ts";
import { namespaceOf } from "../../frameworks/shared/definitions/namespaces.ts";
import type { Application } from "./application.ts";
import type { Removals, ServicesClient } from "./client.ts";
import { type NamespacesInfo, parseNamespaces } from "./namespace-info.ts";

export interface ReleaseOptions extends Removals {
  readonly force?: boolean;
  readonly dryRun?: boolean;
  /** Seconds. */
  readonly expireAfter?: number;
  /** The name of a copy, as the user has given it. */
  readonly name?: string;
}

/** False until an upgrade is finalized. @throws Error if the options need a release, and there can be none */
export async function supportsReleases(
  client: ServicesClient,
  { name, expireAfter }: ReleaseOptions,
): Promise<boolean> {
  const info = await client.get<{ readonly supportsReleases?: boolean }>("/v2/info");
  if (info.supportsReleases === true || (name ?? expireAfter) === undefined)
    return info.supportsReleases === true;
  throw new Error("copies and expiry are available once the upgrade is finalized; see tepui upgrade status");
}

export async function sendRelease(
  client: ServicesClient,
  { id, copyOf, items, jobs }: Application,
  { dryRun, force, prune, dropVolumes, expireAfter, name }: ReleaseOptions,
): Promise<ReleaseResponse> {
  const isRelative = name?.trim().startsWith("/") === false;
  if (isRelative && id !== undefined && copyOf !== undefined) await requireNamespace(client, id, copyOf);
  const request: ReleaseRequest = {
    ...(id !== undefined && { application: id }),
    ...(copyOf !== undefined && { copyOf }),
    services: items.map(({ kind, body }) => ({ kind, body })),
    jobs: jobs.map(({ body }) => body),
    ...(expireAfter !== undefined && { expiresAfterSeconds: expireAfter }),
  };
  return await client.send("POST", `/v2/releases${queryOf({ dryRun, force, prune, dropVolumes })}`, request);
}

/** Outside its namespace, a copy would lose the namespace's network, policy and limits. */
async function requireNamespace(client: ServicesClient, copy: string, original: string): Promise<void> {
  const namespaces = parseNamespaces(await client.get<NamespacesInfo>("/v2/info"));
  const namespace = namespaceOf(original, namespaces);
  if (namespace === undefined || namespaceOf(copy, namespaces) !== undefined) return;
  throw new Error(
    `the copy ${copy} would be outside the namespace ${namespace}; pass --namespace ${namespace}, or --name ${copy} if you want that`,
  );
}

export function sendRollback(
  client: ServicesClient,
  id: string,
  query: {
    readonly dryRun?: boolean;
    readonly force?: boolean | undefined;
    readonly to?: number | undefined;
  },
): Promise<ReleaseResponse> {
  return client.send("POST", `${pathOf(id)}/rollback${queryOf(query)}`);
}

export function sendRemoval(
  client: ServicesClient,
  id: string,
  query: { readonly dryRun?: boolean; readonly volumes?: boolean | undefined },
): Promise<ReleaseResponse> {
  return client.send("DELETE", `${pathOf(id)}${queryOf(query)}`);
}

/** @param release the only one to list */
export function fetchApplication(
  client: ServicesClient,
  id: string,
  release?: number,
): Promise<ApplicationView> {
  return client.get(`${pathOf(id)}${queryOf({ release })}`);
}

function pathOf(id: string): `/v2/applications${string}` {
  return `/v2/applications${id.split("/").map(encodeURIComponent).join("/")}`;
}

function queryOf(parameters: Readonly<Record<string, boolean | number | undefined>>): `?${string}` {
  const given = Object.entries(parameters).flatMap(([name, value]) => (value ? [[name, String(value)]] : []));
  return `?${new URLSearchParams(given)}`;
}
