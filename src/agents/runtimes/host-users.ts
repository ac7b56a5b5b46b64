// Looks up a user of the agent's machine: in its files, and then in its directory service, such as LDAP or sssd.
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { promisify } from "node:util";
import { isUnixUserName } from "../../access/unix-users.ts";
import { type Account, findAccount } from "./accounts.ts";
import { USER_LOOKUP_TIMEOUT_MS } from "./limits.ts";

/** Resolves to undefined for an unknown user. @param user as for `findAccount` */
export async function findHostUser(user: string): Promise<Account | undefined> {
  const local = findAccount(user, readAccounts("/etc/passwd"), readAccounts("/etc/group"));
  return local ?? (isUnixUserName(user) ? await askDirectory(user).catch(() => undefined) : undefined);
}

/** Every launch reads the file, so it is in the page cache, and an async read would cost ten times as much. */
function readAccounts(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}

/** Node cannot query the name service switch, but id(1) does. It prints the primary group first. */
async function askDirectory(user: string): Promise<Account | undefined> {
  const ids = async (flag: string): Promise<readonly number[]> => {
    const { stdout } = await promisify(execFile)("id", [flag, user], { timeout: USER_LOOKUP_TIMEOUT_MS });
    return (stdout.match(/\d+/g) ?? []).map(Number);
  };
  const [[uid], groups] = [await ids("-u"), await ids("-G")];
  const [gid] = groups;
  return uid === undefined || gid === undefined
    ? undefined
    : { uid, gid, groups: groups.toSorted((a, b) => a - b) };
}
