// Finds a cluster's log format and the version of each of its processes, whichever release its leader runs.
import {
  type ProcessVersion,
  UNNUMBERED_RELEASE,
  type UpgradeView,
} from "../../../contract/calls/upgrade.ts";
import { compareText } from "../../../kernel/ids.ts";
import { OLDEST_FORMAT_WRITTEN } from "../../../state/format.ts";
import { expectOk, Retry } from "../../client/http.ts";
import { fetchIngressVersions } from "../../client/ingress.ts";
import {
  type ClusterTarget,
  fetchAnyStatus,
  fetchMemberStatus,
  hasLostLeadership,
  retryOnLeader,
} from "../../client/masters.ts";

export const UPGRADE_PATH = "/tepui/v1/upgrade";

/** The releases up to format 12 do not report their format, but each added an endpoint. Newest first. */
const FIRST_ENDPOINTS = [
  [12, "/tepui/v1/accounting"],
  [11, "/tepui/v1/store-key-ids"],
  [10, "/tepui/v1/namespaces"],
  [6, "/tepui/v1/whoami"],
] as const;

export interface ClusterVersions {
  readonly format: number;
  /** False under a leader of format 12 or older, which lists no agents and services processes. */
  readonly isComplete: boolean;
  readonly processes: readonly ProcessVersion[];
}

export async function fetchVersions(target: ClusterTarget): Promise<ClusterVersions> {
  const view = await readIfServed<UpgradeView>(target, UPGRADE_PATH);
  const others = (view?.processes ?? []).toSorted(
    (a, b) => compareText(b.kind, a.kind) || compareText(a.name, b.name),
  );
  return {
    format: view?.format ?? (await probeFormat(target)),
    isComplete: view !== null,
    processes: [...(await fetchMasters(target)), ...others, ...(await fetchIngressVersions(target))],
  };
}

/** Returns null if the leader's release, or the cluster's format, lacks the endpoint. */
export function readIfServed<Body>(target: ClusterTarget, path: string): Promise<Body | null> {
  return retryOnLeader<Body | null>(target, path, {}, (response) => {
    if (response === null || hasLostLeadership(response)) return new Retry("the leader is not responding");
    return response.status === 404 || response.status === 501 ? null : JSON.parse(expectOk(response));
  });
}

async function probeFormat(target: ClusterTarget): Promise<number> {
  for (const [format, path] of FIRST_ENDPOINTS)
    if ((await readIfServed(target, path)) !== null) return format;
  return OLDEST_FORMAT_WRITTEN;
}

async function fetchMasters({ masters }: ClusterTarget): Promise<readonly ProcessVersion[]> {
  const { members } = await fetchAnyStatus(masters);
  return await Promise.all(
    members.map(async ({ id, apiAddress }): Promise<ProcessVersion> => {
      const status = await fetchMemberStatus(apiAddress);
      return {
        kind: "master",
        name: id,
        version: status?.self === id ? (status.version ?? UNNUMBERED_RELEASE) : null,
      };
    }),
  );
}
