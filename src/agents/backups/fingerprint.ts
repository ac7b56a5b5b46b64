// Summarizes a directory's metadata with find and getfattr. restic verifies the contents of files, but it drops or alters
// some metadata without an error, and cannot notice that itself.
import { createHash } from "node:crypto";
import { ProgramFailure, splitRecords, streamOutput } from "../programs/run.ts";
import { DEFAULT_PATH, findInstalled } from "../runtimes/programs.ts";
import type { Fingerprint } from "./ports.ts";
import type { RunOptions } from "./restic.ts";

/** The others belong to the file system or to a security module, and differ between machines. */
const PORTABLE_ATTRIBUTES = String.raw`^(user\.|system\.posix_acl_|security\.capability$)`;
/** A backup leaves out sockets, which no process can reuse. A name has no slash, so two of them end it. */
const LIST = ["find", "data", "!", "-type", "s", "-printf", String.raw`%y %m %U:%G %s %p//%l\0`];

type Place = Pick<RunOptions, "cwd" | "prefix" | "signal">;

/** Independent of the order of the entries. */
class Digest {
  #sum = 0n;

  add(entry: string): void {
    this.#sum += createHash("sha256").update(entry, "latin1").digest().readBigUInt64BE();
  }

  toString(): string {
    return BigInt.asUintN(64, this.#sum).toString(16);
  }
}

/** Of `data` in the directory. It has no digests if the files changed or could not be read meanwhile. */
export async function takeFingerprint(place: Place): Promise<Fingerprint> {
  const [files, attributes] = await Promise.all([digestFiles(place), digestAttributes(place)]);
  return { bytes: files.bytes, digests: { ...files.digests, ...attributes } };
}

async function digestFiles(place: Place): Promise<Fingerprint> {
  const [names, sizes, modes, owners] = [new Digest(), new Digest(), new Digest(), new Digest()];
  let bytes = 0;
  const isComplete = await forEachEntry(LIST, place, "\0", (entry) => {
    const [type, mode, owner, size, ...words] = entry.split(" ");
    const path = words.join(" ");
    names.add(`${type} ${path}`);
    modes.add(`${mode} ${path}`);
    owners.add(`${owner} ${path}`);
    if (type !== "f") return;
    sizes.add(`${size} ${path}`);
    bytes += Number(size);
  });
  // Only root can restore owners.
  const digests = { names, sizes, modes, ...(process.getuid?.() === 0 && { owners }) };
  const texts = Object.entries(digests).map(([kind, digest]) => [kind, `${digest}`]);
  return { bytes, digests: isComplete ? Object.fromEntries(texts) : {} };
}

async function digestAttributes(place: Place): Promise<Fingerprint["digests"]> {
  const getfattr = await findInstalled("getfattr");
  if (getfattr === undefined) return {};
  const digest = new Digest();
  let file = "";
  const command = [getfattr, "-RPhd", "--encoding=hex", `--match=${PORTABLE_ATTRIBUTES}`, "data"];
  const isComplete = await forEachEntry(command, place, "\n", (line) => {
    if (line.startsWith("# file: ")) file = line;
    else if (line !== "") digest.add(`${file} ${line}`);
  });
  return isComplete ? { attributes: `${digest}` } : {};
}

/** @returns whether the command succeeded */
async function forEachEntry(
  command: readonly string[],
  { cwd, prefix = [], signal }: Place,
  separator: string,
  visit: (entry: string) => void,
): Promise<boolean> {
  const env = { PATH: `${process.env.PATH ?? ""}:${DEFAULT_PATH}`, LC_ALL: "C" };
  const output = streamOutput([...prefix, ...command], { cwd, env, signal });
  try {
    for await (const entry of splitRecords(output, separator)) visit(entry);
    return true;
  } catch (error) {
    if (error instanceof ProgramFailure) return false;
    throw error;
  }
}
