// Calls the masters' own routes, such as those of networks and volumes.
import {
  type Call,
  type Output,
  type RouteName,
  routeRequest,
} from "../../../contract/calls/route-request.ts";
import { FrameworkError } from "../errors.ts";
import type { LeaderClient, LeaderRequest } from "./leader-client.ts";

export type CallOptions = Pick<LeaderRequest, "beforeRetry" | "isSentOnce" | "mayBeMissing" | "signal">;

/** @throws FrameworkError unless the status is 200 */
export async function callRoute<Name extends RouteName>(
  client: LeaderClient,
  options: CallOptions,
  ...call: Call<Name>
): Promise<Output<Name>> {
  const { method, path, body, read } = routeRequest<Name>(...call);
  // Only a list cannot be missing. Its 404 comes from a server that is no Tepui master, so another address is tried.
  const mayBeMissing = !/^GET \/tepui\/v1\/[^/]+$/.test(call[0]);
  const content = body && { body: JSON.stringify(body) };
  const { status, text } = await client.requestText({ method, path, mayBeMissing, ...content, ...options });
  if (status !== 200) throw new FrameworkError("refused", text, status);
  return read(text);
}
