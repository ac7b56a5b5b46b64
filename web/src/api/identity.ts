// Who the user is, and what a member of namespaces may do.
import { useQuery } from "@tanstack/react-query";
import { proxyRequest } from "./proxy.ts";

interface Identity {
  readonly name: string | null;
  readonly role: string | null;
  readonly memberships?: readonly { readonly namespace: string; readonly role: string }[];
}

/** Each permission is a list of arguments of `tepui can-i`, such as `["kill", "task", "web"]`. */
export type Permissions = readonly (readonly string[])[];

const REFRESH_MS = 30_000;

/** Undefined until it has loaded. */
export function useIdentity(): Identity | undefined {
  const queryFn = async (): Promise<Identity> => {
    const response = await fetch("/tepui/v1/whoami");
    if (!response.ok) throw new Error(await response.text());
    return (await response.json()) as Identity;
  };
  return useQuery({ queryKey: ["whoami"], queryFn, staleTime: REFRESH_MS, refetchInterval: REFRESH_MS }).data;
}

/** Whether the user has no rights outside their namespaces. */
export function useIsMember(): boolean {
  return useIdentity()?.role === "member";
}

/** Whether to show a control. Members see only what they may use; other users are told why an action is denied. */
export function useIsOffered(permissions: Permissions): boolean {
  const identity = useIdentity();
  const isMember = identity?.role === "member";
  const queryFn = () => findDenial(permissions);
  const { data } = useQuery({ queryKey: ["can-i", identity, permissions], queryFn, enabled: isMember });
  return !isMember || data === null;
}

/** Returns why a permission is denied, or null. If the check itself fails, the user may try: the server decides anyway. */
export async function findDenial(permissions: Permissions): Promise<string | null> {
  for (const words of permissions) {
    const verdict = await proxyRequest<{ isAllowed: boolean; reason: string }>(
      "leader/tepui/v1/can-i",
      "POST",
      { words },
    ).catch(() => null);
    if (verdict?.isAllowed === false) return verdict.reason;
  }
  return null;
}
