// Reads the applications from the services framework.
import { usePolled } from "../api/polled.ts";
import { proxyRequest } from "../api/proxy.ts";

const REFRESH_MS = 3_000;

/** @param id empty for the list */
export function applicationPath(id: string): `services/v2/applications${string}` {
  return `services/v2/applications${id.split("/").map(encodeURIComponent).join("/")}`;
}

export function usePolledPath<Body>(path: string) {
  return usePolled(path, () => proxyRequest<Body>(path), REFRESH_MS);
}
