// Reads what the leader and the services framework know only of the present. They report no changes, so it is polled.
import { useQuery } from "@tanstack/react-query";
import { queryClient } from "./query-client.ts";

/** @param name identifies what `read` returns */
export function usePolled<Body>(name: string, read: () => Promise<Body>, intervalMs: number, enabled = true) {
  return useQuery({ queryKey: ["polled", name], queryFn: read, refetchInterval: intervalMs, enabled });
}

export function refetchPolled(): void {
  void queryClient.invalidateQueries({ queryKey: ["polled"] });
}
