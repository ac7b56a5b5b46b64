// Looks up a user of the agent's machine: in its files, and in its directory service, such as LDAP or sssd. Node cannot
// query the name service switch, but getent(1) and id(1) do. Every launch reads the files, so they are in the page
// cache, and an async read would cost ten times as much.
import { isUnixUserName } from "../../access/unix-users.ts";
import { untilAborted } from "../until-aborted.ts";
import { type Account, findAccount, findLogin, type Login } from "./accounts.ts";
import { readText } from "./cgroups/cgroups.ts";
import { queryDirectory, SlowDirectory, type WhenOverdue } from "./directory-service.ts";

export interface HostUser extends Account {
  /** Absent for a numeric user without an entry. */
  readonly login?: Login | undefined;
}

/**
 * Resolves to undefined for an unknown user. Rejects with a RuntimeFailure if only the directory service could know the user,
 * and it has never responded for this user. A launch calls `waitForUser` first.
 * @param user as for `findAccount`
 */
export async function findHostUser(user: string): Promise<HostUser | undefined> {
  const passwd = readText("/etc/passwd");
  const account = findAccount(user, passwd, readText("/etc/group"));
  if (account === undefined)
    return isUnixUserName(user) ? await findDirectoryUser(user, "use-last") : undefined;
  const login = findLogin(user, passwd);
  if (login === undefined || account.uid === 0 || user.includes(":")) return { ...account, login };
  // As at a login, an outage of the directory service leaves a local user with the local groups.
  const groups = await queryGroups(login.name, "fail", `${account.groups}`).catch(() => []);
  return { ...withGroups(account, groups), login };
}

/** Whether only the directory service could know the user. */
export function isDirectoryUser(user: string): boolean {
  return isUnixUserName(user) && findAccount(user, readText("/etc/passwd"), "") === undefined;
}

/** Resolves once the directory service has responded, also if it has no such user. Rejects with the signal's reason. */
export async function waitForUser(user: string, signal: AbortSignal): Promise<void> {
  for (;;)
    try {
      return void (await untilAborted(findDirectoryUser(user, "wait"), signal));
    } catch (error) {
      if (!(error instanceof SlowDirectory)) throw error;
    }
}

/** Returns lines for group(5), without members. Omits the groups whose names are unavailable. */
export async function groupEntries(gids: readonly number[]): Promise<readonly string[]> {
  const text = await queryDirectory(["getent", "group", ...gids.map(String)], "use-last").catch(() => "");
  return [...text.matchAll(/^([^:\n]+):[^:\n]*:(\d+):/gm)].map(([, name, gid]) => `${name}:x:${gid}:`);
}

async function findDirectoryUser(user: string, whenOverdue: WhenOverdue): Promise<HostUser | undefined> {
  const entry = await queryDirectory(["getent", "passwd", user], whenOverdue);
  // The service may return another form of the name, for example with its domain.
  const [name = ""] = entry.split(":");
  const account = findAccount(name, entry, "");
  return (
    account && { ...withGroups(account, await queryGroups(user, whenOverdue)), login: findLogin(name, entry) }
  );
}

function withGroups(account: Account, more: readonly number[]): Account {
  return { ...account, groups: [...new Set([...account.groups, ...more])].sort((a, b) => a - b) };
}

async function queryGroups(
  name: string,
  whenOverdue: WhenOverdue,
  version?: string,
): Promise<readonly number[]> {
  return ((await queryDirectory(["id", "-G", name], whenOverdue, version)).match(/\d+/g) ?? []).map(Number);
}
