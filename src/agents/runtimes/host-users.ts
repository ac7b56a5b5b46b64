// Looks up a user of the agent's machine: in its files, and in its directory service, such as LDAP or sssd. Node cannot
// query the name service switch, but getent(1) and id(1) do.
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { isUnixUserName } from "../../access/unix-users.ts";
import { USER_GROUPS_AGE_MS_MAX } from "../limits.ts";
import { RuntimeFailure } from "../runtime.ts";
import { type Account, findAccount, findLogin, type Login } from "./accounts.ts";
import { USER_LOOKUP_TIMEOUT_MS } from "./limits.ts";

export interface HostUser extends Account {
  /** Absent for a numeric user without an entry. */
  readonly login?: Login | undefined;
}

/** Every launch and every check needs its user's groups, and a query takes a process. */
const recentGroups = new Map<string, Promise<readonly number[]>>();

/**
 * Resolves to undefined for an unknown user. Rejects with a RuntimeFailure if only the directory service could know the user,
 * and it does not respond.
 * @param user as for `findAccount`
 */
export async function findHostUser(user: string): Promise<HostUser | undefined> {
  const passwd = readAccounts("/etc/passwd");
  const account = findAccount(user, passwd, readAccounts("/etc/group"));
  if (account === undefined) return isUnixUserName(user) ? await findDirectoryUser(user) : undefined;
  const login = findLogin(user, passwd);
  if (login === undefined || account.uid === 0 || user.includes(":")) return { ...account, login };
  return { ...withGroups(account, await groupsOfLocalUser(login.name, account)), login };
}

/** Returns lines for group(5), without members. Omits the groups whose names are unavailable. */
export async function groupEntries(gids: readonly number[]): Promise<readonly string[]> {
  const text = await query("getent", ["group", ...gids.map(String)]).catch(() => "");
  return [...text.matchAll(/^([^:\n]+):[^:\n]*:(\d+):/gm)].map(([, name, gid]) => `${name}:x:${gid}:`);
}

/** Every launch reads the file, so it is in the page cache, and an async read would cost ten times as much. */
function readAccounts(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}

async function findDirectoryUser(user: string): Promise<HostUser | undefined> {
  const entry = await query("getent", ["passwd", user]);
  // The service may return another form of the name, for example with its domain.
  const [name = ""] = entry.split(":");
  const account = findAccount(name, entry, "");
  return account && { ...withGroups(account, await queryGroups(user)), login: findLogin(name, entry) };
}

/** As at a login, an outage of the directory service leaves a local user with the local groups. */
function groupsOfLocalUser(name: string, local: Account): Promise<readonly number[]> {
  const key = `${name}:${local.groups}`;
  const groups =
    recentGroups.get(key) ??
    queryGroups(name)
      .catch(() => [])
      .finally(() => setTimeout(() => recentGroups.delete(key), USER_GROUPS_AGE_MS_MAX).unref());
  recentGroups.set(key, groups);
  return groups;
}

function withGroups(account: Account, more: readonly number[]): Account {
  return { ...account, groups: [...new Set([...account.groups, ...more])].sort((a, b) => a - b) };
}

async function queryGroups(name: string): Promise<readonly number[]> {
  return ((await query("id", ["-G", name])).match(/\d+/g) ?? []).map(Number);
}

/** Both programs fail if an entry is missing, and print the others. */
function query(program: string, args: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    const signal = AbortSignal.timeout(USER_LOOKUP_TIMEOUT_MS);
    execFile(program, args, { signal }, (error, stdout) => {
      if (error === null || typeof error.code === "number" || error.code === "ENOENT") return resolve(stdout);
      const cause = signal.aborted ? "the machine's directory service does not respond" : error.message;
      reject(new RuntimeFailure("launch-failed", `cannot look up "${args.at(-1)}": ${cause}`));
    });
  });
}
