// Lists all that a move must preserve besides the files' contents. It uses find and getfattr, because rsync skips some
// things without an error, such as device files or the attributes `system.*`, and would skip them in a comparison too.
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { lstat } from "node:fs/promises";
import { join } from "node:path";
import { ProgramFailure, plainEnvironment, splitRecords, streamOutput } from "../../programs/run.ts";

/**
 * Attributes that belong to one file system, as rsync patterns. XFS shows each ACL a second time in its own format, and
 * the others describe how or where the file is stored.
 */
export const LOCAL_ATTRIBUTES = [
  "trusted.SGI_ACL_FILE",
  "trusted.SGI_ACL_DEFAULT",
  "btrfs.*",
  "security.evm",
];
/** The host's policy may assign another one. */
const SELINUX_LABEL = "security.selinux";

/** Yields lines in any order, with one character for each byte. Nothing may write to the volume meanwhile. */
export async function* listVolume(
  dir: string,
  hasAttributes: boolean,
  signal: AbortSignal,
): AsyncGenerator<string> {
  if (!existsSync(join(dir, "data"))) return;
  yield* listInodes(dir, signal);
  if (hasAttributes) yield* listAttributes(dir, signal);
}

async function* listInodes(dir: string, signal: AbortSignal): AsyncGenerator<string> {
  /** The names of each inode that has several. */
  const links = new Map<string, string[]>();
  const format = String.raw`%y %D:%i %n %s mode %m, owner %U:%G, modified %T@\0%p\0%l\0`;
  const fields: string[] = [];
  for await (const field of outputOf(["find", "data", "-printf", format], dir, "\0", signal)) {
    if (fields.push(field) < 3) continue;
    const [head = "", path = "", target = ""] = fields.splice(0);
    const [type = "", inode = "", count, size, ...rest] = head.split(" ");
    if (type !== "d" && count !== "1") (links.get(inode) ?? links.set(inode, []).get(inode))?.push(path);
    const isDevice = type === "b" || type === "c";
    const detail = type === "f" ? `${size} bytes` : isDevice ? await deviceOf(dir, path) : target;
    yield `${path}: type ${type} (${detail}), ${rest.join(" ")}`;
  }
  for (const names of links.values()) {
    const [first, ...others] = names.sort();
    for (const name of others) yield `${name}: a hard link to ${first}`;
  }
}

async function deviceOf(dir: string, path: string): Promise<string> {
  const file = Buffer.concat([Buffer.from(`${dir}/`), Buffer.from(path, "latin1")]);
  return `device ${(await lstat(file, { bigint: true })).rdev}`;
}

/** ACLs and file capabilities are attributes too. */
async function* listAttributes(dir: string, signal: AbortSignal): AsyncGenerator<string> {
  const getfattr = [
    "getfattr",
    "-R",
    "-P",
    "--no-dereference",
    "--dump",
    "--match=-",
    "--encoding=hex",
    "data",
  ];
  let path = "";
  // It also fails on a file system without attributes. One that it cannot read shows as a difference.
  for await (const line of outputOf(getfattr, dir, "\n", signal, [0, 1])) {
    const [name = "", value = ""] = line.split("=");
    if (line.startsWith("# file: ")) path = unquote(line.slice("# file: ".length));
    else if (line !== "" && isPortable(name))
      yield `${path}: attribute ${unquote(name)} (MD5 ${createHash("md5").update(value).digest("hex")})`;
  }
}

function isPortable(name: string): boolean {
  return ![...LOCAL_ATTRIBUTES, SELINUX_LABEL].some((each) =>
    each.endsWith("*") ? name.startsWith(each.slice(0, -1)) : name === each,
  );
}

/** Releases of getfattr differ in which bytes they write as octal escapes. */
function unquote(text: string): string {
  return text.replaceAll(/\\([0-7]{3})/g, (_, octal: string) =>
    String.fromCharCode(Number.parseInt(octal, 8)),
  );
}

async function* outputOf(
  argv: readonly string[],
  cwd: string,
  separator: string,
  signal: AbortSignal,
  goodCodes: readonly (number | null)[] = [0],
): AsyncGenerator<string> {
  try {
    yield* splitRecords(streamOutput(argv, { cwd, env: plainEnvironment(), signal }), separator);
  } catch (error) {
    if (!(error instanceof ProgramFailure)) throw error;
    if (!goodCodes.includes(error.exitCode))
      throw new Error(`${argv[0]} cannot read all files of the volume`);
  }
}
