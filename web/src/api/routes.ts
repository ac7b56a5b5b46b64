// Calls the masters' own routes. Their paths, inputs and responses come from the declarations in src/api/routes.
import {
  type Call,
  type Output,
  type RouteName,
  routeRequest,
} from "../../../src/contract/calls/route-request.ts";
import { apiFetch } from "./credential.ts";
import { HttpError, proxyRequest } from "./proxy.ts";

export type { Output };

export function callLeader<Name extends RouteName>(...call: Call<Name>): Promise<Output<Name>> {
  const { method, path, body } = routeRequest<Name>(...call);
  return proxyRequest(`leader${path}`, method, body);
}

/** Reads from the master that serves the web UI, which needs no leader. */
export async function readMaster<Name extends RouteName>(
  signal: AbortSignal | null,
  ...call: Call<Name>
): Promise<Output<Name>> {
  const { path, read } = routeRequest<Name>(...call);
  const response = await apiFetch(path, { signal });
  const text = await response.text();
  if (!response.ok) throw new HttpError(response.status, text);
  return read(text);
}
