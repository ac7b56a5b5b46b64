// The applications come from the services framework, which knows only the present and reports no changes.
import { useQuery } from "@tanstack/react-query";
import { proxyRequest } from "../api/proxy.ts";

const REFRESH_MS = 3_000;

/** @param id empty for the list */
export function applicationPath(id: string): string {
  return `services/v2/applications${id.split("/").map(encodeURIComponent).join("/")}`;
}

export function usePolled<Body>(path: string) {
  return useQuery({ queryKey: [path], queryFn: () => proxyRequest<Body>(path), refetchInterval: REFRESH_MS });
}
