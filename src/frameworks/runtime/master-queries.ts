// One-off requests from a built-in framework to the masters.

import type { Inventory, InventoryRequest } from "../../contract/calls/inventory.ts";
import type { Call, Output, RouteName } from "../../contract/calls/route-request.ts";
import type { VolumeListing } from "../../contract/named-volumes.ts";
import type { NetworkListing } from "../../contract/network-listing.ts";
import type { ContainerID, Offer, TaskState } from "../../contract/types.ts";
import type { TaskUsage } from "../../contract/usage/frames.ts";
import { USAGE_AGENTS_LISTED_MAX } from "../../contract/usage/limits.ts";
import { isTerminal } from "../../kernel/task-states.ts";
import { FrameworkError } from "../sdk/errors.ts";
import { type Identity, identityHeaders, identityTrust } from "../sdk/identity.ts";
import type { Platform } from "../sdk/platform.ts";
import { neverRetry } from "../sdk/transport/deletion.ts";
import { connectToLeader, LeaderClient } from "../sdk/transport/leader-client.ts";
import { type CallOptions, callRoute } from "../sdk/transport/resource-request.ts";
import { type Namespaces, NO_NAMESPACES } from "../shared/definitions/namespaces.ts";
import { NAMESPACES_TIMEOUT_MS } from "./limits.ts";

const CAN_I = { method: "POST", path: "/tepui/v1/can-i", body: '{"words":["run_tasks"]}' } as const;
const NAMESPACES_AFTER = "/tepui/v1/namespaces?details=false&after=";
const STORES = { method: "GET", path: "/tepui/v1/stores" } as const;

/** The principal of this process; undefined if authentication is off. @throws Error if the masters reject the credential */
export async function fetchPrincipal(
  masters: readonly string[],
  platform: Platform,
  identity: Identity = {},
): Promise<string | undefined> {
  const { status, text } = await query(masters, platform, identity, CAN_I);
  if (status !== 200) throw new Error(`the masters responded with ${status} ${text}`);
  return (JSON.parse(text) as { readonly name: string | null }).name ?? undefined;
}

/** Why this process's principal may not do something; undefined if it may. @throws FrameworkError */
export async function fetchDenial(
  masters: readonly string[],
  platform: Platform,
  words: readonly string[],
): Promise<string | undefined> {
  const { isAllowed, reason } = await call(
    masters,
    platform,
    { mayBeMissing: false },
    "POST /tepui/v1/can-i",
    { body: { words } },
  );
  return isAllowed ? undefined : reason;
}

/** @throws FrameworkError */
export async function fetchNetworks(masters: readonly string[], platform: Platform): Promise<NetworkListing> {
  return await call(masters, platform, {}, "GET /tepui/v1/networks");
}

/** An agent as `/slaves` lists it. */
export interface ListedAgent {
  readonly id: string;
  readonly hostname: string;
  /** `slave(1)@HOST:PORT` */
  readonly pid: string;
  readonly active: boolean;
  readonly resources: {
    readonly cpus?: number;
    readonly mem?: number;
    readonly disk?: number;
    readonly gpus?: number;
  };
  readonly used_resources?: ListedAgent["resources"] & { readonly ports?: string };
  readonly domain?: Offer["domain"];
  readonly attributes: Readonly<Record<string, string | number>>;
}

/** The registered agents, without unreachable ones. @throws FrameworkError */
export async function fetchAgents(
  masters: readonly string[],
  platform: Platform,
): Promise<readonly ListedAgent[]> {
  const { status, text } = await query(
    masters,
    platform,
    {},
    { method: "GET", path: "/slaves?details=false" },
  );
  if (status !== 200) throw new FrameworkError("refused", text, status);
  return (JSON.parse(text) as { readonly slaves: readonly ListedAgent[] }).slaves;
}

export interface ListedSandbox {
  readonly taskId: string;
  readonly hostname: string;
  /** The agent's `host:port`. */
  readonly agent: string;
  /** In the agent's files API. */
  readonly path: string;
}

interface ListedTask {
  readonly id: string;
  readonly executor_id: string;
  readonly slave_id: string;
  readonly state: TaskState;
  readonly statuses: readonly { readonly container_status?: { readonly container_id?: ContainerID } }[];
}

/** Those of a framework's pods on registered agents: the running ones, and then the newest. @throws FrameworkError */
export async function fetchPodSandboxes(
  masters: readonly string[],
  platform: Platform,
  frameworkId: string,
): Promise<readonly ListedSandbox[]> {
  const path = `/tasks?${new URLSearchParams({ framework_id: frameworkId, limit: String(2 ** 31 - 1) })}`;
  const { status, text } = await query(masters, platform, {}, { method: "GET", path });
  if (status !== 200) throw new FrameworkError("refused", text, status);
  const agents = new Map((await fetchAgents(masters, platform)).map((agent) => [agent.id, agent]));
  return (JSON.parse(text).tasks as readonly ListedTask[])
    .toSorted((a, b) => Number(isTerminal(a.state)) - Number(isTerminal(b.state)))
    .flatMap(({ id: taskId, executor_id, slave_id, statuses }) => {
      const { hostname = "", pid } = agents.get(slave_id) ?? {};
      const container = statuses.flatMap((each) => each.container_status?.container_id ?? []).at(-1);
      if (pid === undefined || container?.parent === undefined) return [];
      const run = `/frameworks/${frameworkId}/executors/${executor_id}/runs/${container.parent.value}`;
      return {
        taskId,
        hostname,
        agent: pid.replace(/^.*@/, ""),
        path: `${run}/containers/${container.value}`,
      };
    });
}

/** The latest sample of each of a service's tasks, by id. @throws FrameworkError */
export async function fetchTaskUsage(
  masters: readonly string[],
  platform: Platform,
  service: string,
  agentIds: readonly string[],
): Promise<Readonly<Record<string, TaskUsage>>> {
  const agents = agentIds.length <= USAGE_AGENTS_LISTED_MAX ? agentIds.join(",") : undefined;
  const query = { service, window: "1m", byTask: true, agents };
  return (
    (await call(masters, platform, { mayBeMissing: true }, "GET /tepui/v1/usage", { query })).byTask ?? {}
  );
}

/** @throws FrameworkError */
export async function fetchInventory(
  masters: readonly string[],
  platform: Platform,
  request: InventoryRequest,
): Promise<Inventory> {
  return await call(masters, platform, { mayBeMissing: false }, "POST /tepui/v1/inventory", {
    body: request,
  });
}

/** The reports of `tepui why`, as JSON values. @throws FrameworkError */
export async function fetchWhy(
  masters: readonly string[],
  platform: Platform,
  subject: string,
  namespace: string,
): Promise<readonly unknown[]> {
  const path = `/tepui/v1/why?${new URLSearchParams({ subject, namespace })}`;
  const { status, text } = await query(masters, platform, {}, { method: "GET", path, mayBeMissing: true });
  if (status === 200) return JSON.parse(text) as readonly unknown[];
  if (status === 404) return [];
  throw new FrameworkError("refused", text, status);
}

/** Returns why a new task would wait. Null if it has room, or if the leader cannot tell. @throws FrameworkError */
export async function fetchWait(
  masters: readonly string[],
  platform: Platform,
  task: Readonly<Record<"framework" | "role" | "needs", string>>,
): Promise<{ readonly kind: string; readonly text: string } | null> {
  const path = `/tepui/v1/wait?${new URLSearchParams(task)}`;
  const { status, text } = await query(masters, platform, {}, { method: "GET", path, mayBeMissing: true });
  return status === 200 ? JSON.parse(text).wait : null;
}

/** Keeps the volume's data under another name. Succeeds if the volume does not exist. @throws FrameworkError */
export async function setVolumeAside(
  masters: readonly string[],
  platform: Platform,
  name: string,
): Promise<void> {
  await call(masters, platform, { mayBeMissing: false }, "POST /tepui/v1/volumes/set-aside", {
    query: { name },
  });
}

/** Succeeds if the store does not exist. The caller retries, for as long as it is the leader. @throws FrameworkError */
export async function removeStore(
  masters: readonly string[],
  platform: Platform,
  name: string,
): Promise<void> {
  const path = `${STORES.path}/${encodeURIComponent(name)}`;
  const request = {
    method: "DELETE",
    path,
    mayBeMissing: true,
    beforeRetry: neverRetry(`store ${name}`),
  } as const;
  const { status, text } = await query(masters, platform, {}, request);
  if (status >= 300 && status !== 404) throw new FrameworkError("refused", text, status);
}

/** Returns a function that lists the namespaces. It throws if no master responds. */
export function namespacesFetcher(masters: readonly string[], platform: Platform): () => Promise<Namespaces> {
  const transport = platform.connect(identityTrust({}));
  const cached = new Map<string, { readonly entityTag: string; readonly body: unknown }>();
  const get = async <Body>(path: string): Promise<Body | undefined> => {
    const known = cached.get(path);
    const headers = { ...identityHeaders({}), ...(known && { "If-None-Match": known.entityTag }) };
    const options = { masters, headers, transport, platform };
    const client = new LeaderClient({ ...options, timeoutMs: NAMESPACES_TIMEOUT_MS });
    const { status, text, entityTag } = await client.requestText({ method: "GET", path });
    if (status === 304 && known !== undefined) return known.body as Body;
    if (status === 403) return undefined;
    if (status !== 200) throw new Error(`the masters responded with ${status} ${text}`);
    const body = JSON.parse(text) as Body;
    if (entityTag !== undefined) cached.set(path, { entityTag, body });
    return body;
  };
  // The listing of networks includes every agent, so it is not requested again once the cluster network is on.
  let hasClusterNetwork = false;
  return async () => {
    const {
      namespaces = [],
      localNetworks = [],
      version,
    } = (await get<Output<"GET /tepui/v1/namespaces">>(NAMESPACES_AFTER)) ?? {};
    if (namespaces.length === 0) return { ...NO_NAMESPACES, version };
    hasClusterNetwork ||= typeof (await get<NetworkListing>("/tepui/v1/networks"))?.range === "string";
    return {
      policies: new Map(namespaces.map(({ name, policy }) => [name, policy])),
      since: new Map(namespaces.flatMap(({ name, since }) => (since === undefined ? [] : [[name, since]]))),
      hasClusterNetwork,
      localNetworks,
      version,
    };
  };
}

/** Returns a function that waits for a while, and tells whether the list of namespaces still has a version. */
export function namespacesWaiter(masters: readonly string[], platform: Platform) {
  const transport = platform.connect(identityTrust({}));
  return async (version: string, signal: AbortSignal): Promise<boolean> => {
    const options = { masters, headers: identityHeaders({}), transport, platform };
    const client = new LeaderClient({ ...options, timeoutMs: NAMESPACES_TIMEOUT_MS });
    const path = NAMESPACES_AFTER + encodeURIComponent(version);
    const response = await client
      .requestText({ method: "GET", path, isSlow: true, signal })
      .catch(() => null);
    return response?.status === 304;
  };
}

async function call<Name extends RouteName>(
  masters: readonly string[],
  platform: Platform,
  options: CallOptions,
  ...route: Call<Name>
) {
  const client = connectToLeader({ masters, platform });
  return await callRoute<Name>(client, options, ...route).finally(() => client.close());
}

async function query(
  masters: readonly string[],
  platform: Platform,
  identity: Identity,
  request: Parameters<LeaderClient["requestText"]>[0],
): ReturnType<LeaderClient["requestText"]> {
  const client = connectToLeader({ ...identity, masters, platform });
  return await client.requestText(request).finally(() => client.close());
}

/** @throws FrameworkError */
export async function findVolume(
  masters: readonly string[],
  platform: Platform,
  name: string,
): Promise<VolumeListing["volumes"][number] | undefined> {
  return (await call(masters, platform, {}, "GET /tepui/v1/volumes", { query: { name } })).volumes[0];
}

/** Succeeds if the volume does not exist, and leaves one that was created before `sinceMs`. @throws FrameworkError */
export async function removeVolume(
  masters: readonly string[],
  platform: Platform,
  name: string,
  sinceMs = 0,
): Promise<void> {
  const volume = await findVolume(masters, platform, name);
  if (volume === undefined || volume.createdAt < sinceMs) return;
  const request = {
    method: "DELETE",
    path: `/tepui/v1/volumes?${new URLSearchParams({ name })}&createdAt=${volume.createdAt}`,
    mayBeMissing: true,
  } as const;
  const { status, text } = await query(masters, platform, {}, request);
  if (status !== 200 && status !== 404) throw new FrameworkError("refused", text, status);
}
