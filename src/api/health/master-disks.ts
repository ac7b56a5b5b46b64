// GET /tepui/v1/disk-pressure, and the leader's request to it. The leader has no credentials for the other masters, so the
// endpoint is public and reveals only the level.
import { type DiskPressure, parseDiskPressure } from "../../contract/metrics/disk-pressure.ts";
import type { MemberView } from "../../master/members.ts";
import type { ApiContext } from "../context.ts";
import { type Reply, text } from "../http/reply.ts";
import { MASTER_DISK_POLL_MS } from "../limits.ts";
import { sendUpstream } from "../proxy/relay.ts";

type DiskContext = Pick<ApiContext, "disk" | "master" | "trust">;

function ownPressure({ disk }: DiskContext): DiskPressure {
  return disk()?.pressure ?? "none";
}

export function diskPressureReply(context: DiskContext): Reply {
  return text(200, ownPressure(context));
}

/** Resolves to null if the master does not respond. */
export async function fetchDiskPressure(
  context: DiskContext,
  { id, apiAddress: address }: MemberView,
): Promise<DiskPressure | null> {
  if (id === context.master.status().self) return ownPressure(context);
  if (address === "") return null;
  const response = await sendUpstream(
    { name: `master ${id}`, address, trust: context.trust() },
    { method: "GET", path: "/tepui/v1/disk-pressure", body: "", headers: {} },
    AbortSignal.timeout(MASTER_DISK_POLL_MS),
  );
  if ("body" in response) return null;
  const chunks = await response.toArray().catch(() => null);
  return chunks === null ? null : parseDiskPressure(Buffer.concat(chunks).toString());
}
