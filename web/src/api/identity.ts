// Who the user is, and what a member of namespaces may do.
import { useQuery } from "@tanstack/react-query";
import { RECORDING_CHALLENGE, type Recording } from "../../../src/contract/auth/web-ui.ts";
import { isRecording } from "../recording.ts";
import { apiFetch, currentCredential } from "./credential.ts";
import { HttpError } from "./proxy.ts";
import { callLeader, type Output } from "./routes.ts";

export type Identity = Output<"GET /tepui/v1/whoami"> & { readonly recording?: Recording };

/** Each permission is a list of arguments of `tepui can-i`, such as `["kill", "task", "web"]`. */
export type Permissions = readonly (readonly string[])[];

const REFRESH_MS = 30_000;

export const IDENTITY_KEY = ["whoami"];

/** The server has a recording, which only its link opens. */
export class LinkRequiredError extends Error {}

/** @throws HttpError with the status 401 if the master does not accept the credential */
export async function fetchIdentity(credential = currentCredential()): Promise<Identity> {
  const response = await apiFetch(
    "/tepui/v1/whoami",
    { signal: AbortSignal.timeout(REFRESH_MS) },
    credential,
  );
  if (response.headers.get("WWW-Authenticate") === RECORDING_CHALLENGE)
    throw new LinkRequiredError(await response.text());
  if (!response.ok) throw new HttpError(response.status, await response.text());
  return (await response.json()) as Identity;
}

/** Undefined until it has loaded. */
export function useIdentity(): Identity | undefined {
  const queryFn = () => fetchIdentity();
  return useQuery({ queryKey: IDENTITY_KEY, queryFn, staleTime: REFRESH_MS, refetchInterval: REFRESH_MS })
    .data;
}

/** Whether the user has no rights outside their namespaces. */
export function useIsMember(): boolean {
  return useIdentity()?.role === "member";
}

/** Whether to show a control. Members see only what they may use; other users are told why an action is denied. */
export function useIsOffered(permissions: Permissions): boolean {
  const isMember = useIsMember();
  const isAllowed = useIsAllowed(permissions, isMember);
  return !isRecording() && (!isMember || isAllowed === true);
}

/** Undefined until the leader has responded. */
export function useIsAllowed(permissions: Permissions, enabled = true): boolean | undefined {
  const queryFn = async () => (await findDenial(permissions)) === null;
  return useQuery({ queryKey: ["can-i", useIdentity(), permissions], queryFn, enabled }).data;
}

/** Returns why a permission is denied, or null. If the check itself fails, the user may try: the server decides anyway. */
export async function findDenial(permissions: Permissions): Promise<string | null> {
  for (const words of permissions) {
    const verdict = await callLeader("POST /tepui/v1/can-i", { body: { words } }).catch(() => null);
    if (verdict?.isAllowed === false) return verdict.reason;
  }
  return null;
}
