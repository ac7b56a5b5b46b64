// What the subcommands of `tepui volume` share: how an argument and `--owner` name a volume.
import type { VolumeListing } from "../../../contract/named-volumes.ts";
import { callLeader, clusterTarget } from "../../client/masters.ts";
import type { OperatorFlags } from "../../flags/client-settings.ts";
import type { NamespaceFlags } from "../../flags/namespace-scope.ts";

export const NAME_HELP =
  "NAME, or GROUP/NAME for a volume of a namespace or of the services and jobs in a top-level group";
export const OWNER_HELP = "the principal that owns the volume (default: the principal of the services)";

export interface VolumeFlags extends OperatorFlags, NamespaceFlags {
  readonly owner?: string;
  readonly size?: string;
  readonly agent?: string;
  readonly driver?: "local" | "rbd";
}

/** Without services, the masters default to the client's own principal. */
export function ownerQuery(flags: VolumeFlags, { servicesOwners = [] }: VolumeListing): { owner?: string } {
  if (flags.owner === undefined && servicesOwners.length > 1)
    throw new Error(
      `several principals run services (${servicesOwners.join(", ")}): choose one with --owner`,
    );
  const owner = flags.owner ?? servicesOwners[0];
  return owner === undefined ? {} : { owner };
}

export async function fetchListing(flags: VolumeFlags, hasShared = false): Promise<VolumeListing> {
  const query = { owner: flags.owner, shared: hasShared || undefined };
  return await callLeader(clusterTarget(flags), "GET /tepui/v1/volumes", { query });
}

/** Accepts `/shop/pgdata`, as services' paths are written. */
export function normalize(name: string): string {
  return name.trim().replace(/^\//, "");
}

export type VolumeQuery = { readonly name: string; readonly owner?: string };

export async function volumeQuery(name: string, flags: VolumeFlags): Promise<VolumeQuery> {
  return { name: normalize(name), ...ownerQuery(flags, await fetchListing(flags)) };
}
