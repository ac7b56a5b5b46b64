import type { RemainsListing } from "../../../kernel/declarations/remains.ts";
import { callLeader, clusterTarget } from "../../client/masters.ts";
import type { OperatorFlags, ServiceFlags } from "../../flags/client-settings.ts";

export type RemoveFlags = OperatorFlags &
  ServiceFlags & { readonly force?: boolean; readonly purge?: boolean; readonly yes?: boolean };

/** @throws RejectedError if no such namespace ever existed */
export async function fetchRemains(name: string, flags: OperatorFlags): Promise<RemainsListing> {
  return await callLeader(clusterTarget(flags), "GET /tepui/v1/namespaces/{name}/remains", {
    params: { name },
  });
}
