// Polls the status of every master through the master that served the UI. This needs no leader.
import { useQuery } from "@tanstack/react-query";
import { apiFetch } from "../api/credential.ts";
import { proxyUrl } from "../api/proxy.ts";
import { readMaster } from "../api/routes.ts";
import type { MasterStatus, MasterStatuses } from "./masters.ts";

const TIMEOUT_MS = 3_000;

async function fetchPeerStatus(id: string, hasLeader: boolean): Promise<MasterStatuses["byId"][string]> {
  try {
    const url = proxyUrl(`masters/${encodeURIComponent(id)}/tepui/v1/status`);
    const response = await apiFetch(url, { signal: AbortSignal.timeout(TIMEOUT_MS) });
    if (response.ok) return (await response.json()) as MasterStatus;
    return response.status === 502 ? "unreachable" : "unknown";
  } catch {
    // A timeout can be due to the browser or its network. A leader records the masters that are down.
    return hasLeader ? "unknown" : "unreachable";
  }
}

async function fetchStatuses(): Promise<MasterStatuses> {
  const own = await readMaster(null, "ANY /tepui/v1/status");
  const entries = own.members.map(async ({ id }) => [
    id,
    id === own.self ? own : await fetchPeerStatus(id, own.leader !== null),
  ]);
  return { own, byId: Object.fromEntries(await Promise.all(entries)) };
}

/** Keeps the last result while it is disabled or fails. */
export function useMasterStatuses(intervalMs: number, enabled: boolean): MasterStatuses | undefined {
  return useQuery({
    queryKey: ["master-statuses"],
    queryFn: fetchStatuses,
    refetchInterval: intervalMs,
    enabled,
  }).data;
}

/** The `host:port` at which a browser reaches a master. */
export function uiAddress({ byId }: MasterStatuses, id: string, apiAddress: string): string {
  const status = byId[id];
  const uiPort = typeof status === "object" ? status.uiPort : null;
  return uiPort == null ? apiAddress : apiAddress.replace(/\d+$/, String(uiPort));
}
