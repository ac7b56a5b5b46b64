// Reads what the leader and the services framework know only of the present. They report no changes, so it is polled.
import { useQuery } from "@tanstack/react-query";
import { proxyRequest } from "./proxy.ts";
import { queryClient } from "./query-client.ts";

export function usePolled<Body>(path: string, intervalMs: number, enabled = true) {
  return useQuery({
    queryKey: ["polled", path],
    queryFn: () => proxyRequest<Body>(path),
    refetchInterval: intervalMs,
    enabled,
  });
}

export function refetchPolled(): void {
  void queryClient.invalidateQueries({ queryKey: ["polled"] });
}
