// The used space of a volume. Only the leader knows it, so the past and a recording have none.
import { useQuery } from "@tanstack/react-query";
import { describeUsage } from "../../../src/kernel/volumes/usage.ts";
import { callLeader } from "../api/routes.ts";
import { formatMemory } from "../format.ts";
import { useUiLocation } from "../navigation.ts";
import { isRecording } from "../recording.ts";

const REFRESH_MS = 10_000;

export function UsedSpace({ id }: { readonly id: string }) {
  const enabled = useUiLocation().at === "" && !isRecording();
  const { data, isError } = useQuery({
    queryKey: ["volume-usage"],
    queryFn: fetchUsage,
    refetchInterval: REFRESH_MS,
    enabled,
  });
  const usage = enabled && !isError ? data?.get(id) : undefined;
  return usage && <span className="cell-note">{describeUsage(usage, formatMemory)} used</span>;
}

/** By the volume's id. */
async function fetchUsage() {
  const { volumes } = await callLeader("GET /tepui/v1/volumes");
  return new Map(volumes.map(({ name, owner, usage }) => [`${name} ${owner}`, usage]));
}
