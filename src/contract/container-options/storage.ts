// Parses the options `type`, `device` and `o` of Docker's `local` volume driver, which name a file system to mount. Errors
// never quote a value of `o`, which may contain a password.

import { err, ok, type Result } from "../../kernel/result.ts";
import { HIDDEN_PASSWORD } from "../../kernel/volumes/passwords.ts";
import type { Storage } from "./types.ts";

/** The arguments of mount(8), as in `docker volume create --opt`. */
export interface StorageOptions {
  /** Such as `nfs`, `cifs` or `tmpfs`, or `none` with the option `bind`. */
  readonly type: string;
  /** Such as `nas:/exports/media`, `//nas/media`, `tmpfs` or `/srv/media`. */
  readonly device: string;
  /** Options separated by commas, such as `nfsvers=4,ro`. */
  readonly o?: string;
}

const STORAGE_OPTIONS_CHARACTERS_MAX = 2_048;
const NFS_DEVICE = /^(?:\[([^\]]*)\]|([^/]*)):\//;
const SMB_DEVICE = /^\/\/([^/]+)\/[^/]/;
const DEVICES: ReadonlyMap<string, readonly [RegExp, string]> = new Map([
  ["nfs", [NFS_DEVICE, "SERVER:/PATH"]],
  ["nfs4", [NFS_DEVICE, "SERVER:/PATH"]],
  ["cifs", [SMB_DEVICE, "//SERVER/SHARE"]],
  ["smb3", [SMB_DEVICE, "//SERVER/SHARE"]],
]);
/** mount(8) acts on these itself, or they name a server or a file that the workload policy does not see. */
const REFUSED =
  /^(?:x-.*|verity\..*|loop|offset|sizelimit|encryption|u?helper|remount|move|rbind|r?(?:shared|slave|private|unbindable)|mountaddr|mounthost|unc|target|path|source|sep|cred|credentials|password2|pass2)$/i;
/** These matter only in /etc/fstab. */
const IGNORED = /^(?:defaults|_netdev|nofail|auto|noauto)?$/;
const SERVER = /^(?:addr|ip)=/i;
/** mount.cifs writes a comma in a password as two. */
const PASSWORD = /,\s*pass(?:word)?=((?:[^,]|,,)*)/gi;

export function isNetworkType(type: string): boolean {
  return DEVICES.has(type);
}

/** mount(8) would read a comma or a quote in a password as the start of another option. */
export function isValidPassword(password: string): boolean {
  return !/[,"\p{Cc}]/u.test(password);
}

export function splitPassword(o: string): { readonly o: string; readonly password?: string } {
  const password = [...`,${o}`.matchAll(PASSWORD)].at(-1)?.[1];
  return password === undefined ? { o } : { o: `,${o}`.replace(PASSWORD, "").slice(1), password };
}

export function parseStorage(given: Partial<StorageOptions>): Result<Storage, string> {
  const [type = "", device = ""] = [given.type?.trim().toLowerCase(), given.device?.trim()];
  const error = checkSyntax(type, device, given.o?.trim() ?? "");
  if (error !== null) return err(error);
  const { o, ...password } = splitPassword(given.o?.trim() ?? "");
  const options = o
    .split(",")
    // mount(8) takes `user` for its own option.
    .map((option) => option.trim().replace(/^user=/, "username="))
    .filter((option) => !IGNORED.test(option));
  const refused = options.map((option) => option.replace(/=.*/s, "")).find((name) => REFUSED.test(name));
  if (refused !== undefined) return err(`the mount option "${refused}" is not supported`);
  if (options.some((option) => /^bind(?:=|$)/.test(option)))
    return device.startsWith("/")
      ? ok({ type: "bind", device, options })
      : err(`the device "${device}" of a bind mount must be an absolute path`);
  if (type === "none" || type === "bind") return err(`the type "${type}" needs the option o=bind`);
  if (!isNetworkType(type))
    return ok({ type, device: type === "tmpfs" ? type : device, options, ...password });
  return parseNetworkStorage({ type, device, options, ...password });
}

function checkSyntax(type: string, device: string, o: string): string | null {
  if (type === "") return 'missing required option: "type"';
  if (device === "") return 'missing required option: "device"';
  if (!/^[a-z0-9][\w.]*$/.test(type)) return `"${type}" is not a file system type`;
  if (device.length + o.length > STORAGE_OPTIONS_CHARACTERS_MAX)
    return `"device" and "o" have more than ${STORAGE_OPTIONS_CHARACTERS_MAX} characters`;
  if (/["\p{Cc}]/u.test(device + o)) return '"device" and "o" must not contain quotes or control characters';
  if (o.includes(`=${HIDDEN_PASSWORD}`))
    return `a password is "${HIDDEN_PASSWORD}": the options were copied from a response that hides it`;
  return /pass(?:word)?=[^,]*,,/i.test(o) ? "a password must not contain a comma" : null;
}

/** As in Docker, `addr` takes precedence over the host in the device. */
function parseNetworkStorage(storage: Storage): Result<Storage, string> {
  const { type, options } = storage;
  const [pattern, expected] = DEVICES.get(type) ?? [];
  // Windows writes \\server\share.
  const device = pattern === SMB_DEVICE ? storage.device.replaceAll("\\", "/") : storage.device;
  const match = pattern?.exec(device);
  if (match == null) return err(`the device "${device}" must have the form ${expected}`);
  const named =
    options.findLast((option) => SERVER.test(option))?.replace(SERVER, "") ?? match[1] ?? match[2];
  const server = (named ?? "").replace(/^\[|\]$/g, "").toLowerCase();
  if (!/^[\w:][\w.:-]*$/.test(server))
    return err(`the server is missing or invalid: expected the device ${expected}, or o=addr=SERVER`);
  return ok({ ...storage, device, server, options: options.filter((option) => !SERVER.test(option)) });
}
