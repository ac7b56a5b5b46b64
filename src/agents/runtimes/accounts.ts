// Looks up users and groups in the contents of passwd(5) and group(5): the host's files for the process runtime, the
// image's for containerd.
import { userInfo } from "node:os";
import { unlessFailed } from "../expected-errors.ts";

export interface Account {
  readonly uid: number;
  readonly gid: number;
  /** Supplementary groups as login would set them, including the primary group, in ascending order. */
  readonly groups: readonly number[];
}

/** The part of a passwd entry that a login puts into the environment. */
export interface Login {
  readonly name: string;
  readonly home: string;
}

/** The largest valid UID or GID. The kernel treats the next value as "unchanged". */
const MAX_ID = 0xffff_fffe;

/**
 * Resolves `name`, `uid`, `name:group` or `uid:gid` (the format of an image's `User`). A numeric UID needs no passwd
 * entry; its group then defaults to 0. Returns undefined for an unknown name.
 */
export function findAccount(user: string, passwd: string, group: string): Account | undefined {
  const [userPart = "", groupPart] = user.split(":", 2);
  const base = findUser(userPart, passwd);
  if (base === undefined) return undefined;
  if (groupPart !== undefined) {
    const gid = findGroup(groupPart, group);
    return gid === undefined ? undefined : { uid: base.uid, gid, groups: [gid] };
  }
  const supplementary = base.name === undefined ? [] : groupsOf(base.name, group);
  const groups = [...new Set([base.gid, ...supplementary])].sort((a, b) => a - b);
  return { uid: base.uid, gid: base.gid, groups };
}

/** @param user as for `findAccount` */
export function findLogin(user: string, passwd: string): Login | undefined {
  const name = findUser(user.split(":")[0] ?? "", passwd)?.name;
  const home = entries(passwd, 6).find((row) => row[0] === name)?.[5] || "/";
  return name === undefined ? undefined : { name, home };
}

export function loginVariables(login: Login | undefined): Readonly<Record<string, string>> {
  return login === undefined ? {} : { HOME: login.home, USER: login.name, LOGNAME: login.name };
}

/** The name of the current user; undefined if the user has no passwd entry. */
export function currentUserName(): string | undefined {
  return unlessFailed(() => userInfo().username);
}

interface PasswdEntry {
  readonly name: string | undefined;
  readonly uid: number;
  readonly gid: number;
}

function findUser(userPart: string, passwd: string): PasswdEntry | undefined {
  if (userPart === "") return undefined;
  const rows = entries(passwd, 4).flatMap(([name, , uid, gid]) => passwdEntry(name, uid, gid));
  const number = parseId(userPart);
  const found = rows.find((row) => row.name === userPart) ?? rows.find((row) => row.uid === number);
  if (found !== undefined) return found;
  return number === undefined ? undefined : { name: undefined, uid: number, gid: 0 };
}

function passwdEntry(
  name: string | undefined,
  uid: string | undefined,
  gid: string | undefined,
): PasswdEntry[] {
  const [user, primary] = [parseId(uid), parseId(gid)];
  return user === undefined || primary === undefined ? [] : [{ name, uid: user, gid: primary }];
}

function findGroup(nameOrId: string, group: string): number | undefined {
  const row = entries(group, 3).find(([name]) => name === nameOrId);
  return row === undefined ? parseId(nameOrId) : parseId(row[2]);
}

function groupsOf(user: string, group: string): number[] {
  return entries(group, 4).flatMap(([, , gid, members = ""]) => {
    const id = parseId(gid);
    return id !== undefined && members.split(",").includes(user) ? [id] : [];
  });
}

function entries(text: string, fields: number): string[][] {
  return text
    .split("\n")
    .map((line) => line.split(":"))
    .filter((row) => row.length >= fields);
}

function parseId(text: string | undefined): number | undefined {
  if (text === undefined || !/^\d{1,10}$/.test(text)) return undefined;
  const id = Number(text);
  return id <= MAX_ID ? id : undefined;
}
