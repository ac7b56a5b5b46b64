// Stores the id of the log's Raft group in a separate one-sector file, so that it survives log corruption. The file is
// replaced atomically and ignored if unreadable. The log treats the id as opaque.
import { toEncodedMessage } from "../kernel/encoded-message.ts";
import type { Disk } from "../kernel/ports.ts";
import { crc32c } from "./crc32c.ts";
import { GROUP_CHARACTERS_MAX } from "./limits.ts";
import { TEMPORARY_SUFFIX } from "./snapshots/format.ts";
import { SECTOR_BYTES } from "./wal/format.ts";

const MAGIC = asciiBytes("TEPUIGRP");
const GROUP_VERSION = 1;
const VERSION_AT = MAGIC.length;
const LENGTH_AT = VERSION_AT + 1;
const NAME_AT = LENGTH_AT + 1;
const CHECKSUM_AT = SECTOR_BYTES - 4;

export function groupPath(directory: string): string {
  return `${directory}/group`;
}

/** Returns undefined if the file is missing or unreadable. */
export async function readGroupFile(disk: Disk, directory: string): Promise<string | undefined> {
  try {
    const bytes = await disk.read(groupPath(directory));
    return bytes === undefined ? undefined : decode(bytes);
  } catch {
    return undefined;
  }
}

/** Durable when it resolves. */
export async function writeGroupFile(disk: Disk, directory: string, name: string): Promise<void> {
  const path = groupPath(directory);
  const temporary = `${path}${TEMPORARY_SUFFIX}`;
  const file = await disk.open(temporary);
  try {
    await file.truncate(0);
    await file.write(0, encode(name));
    await file.sync();
  } finally {
    await file.close();
  }
  await disk.rename(temporary, path);
  await disk.syncDirectory(directory);
}

/** True for 1 to GROUP_CHARACTERS_MAX characters of ASCII. */
export function isGroupName(name: string): boolean {
  return name.length > 0 && name.length <= GROUP_CHARACTERS_MAX && /^[\x21-\x7e]+$/.test(name);
}

function encode(name: string): Uint8Array {
  const bytes = new Uint8Array(SECTOR_BYTES);
  bytes.set(MAGIC);
  bytes[VERSION_AT] = GROUP_VERSION;
  bytes[LENGTH_AT] = name.length;
  bytes.set(asciiBytes(name), NAME_AT);
  new DataView(bytes.buffer).setUint32(CHECKSUM_AT, crc32c(bytes, 0, CHECKSUM_AT), true);
  return bytes;
}

function decode(bytes: Uint8Array): string | undefined {
  if (bytes.length < SECTOR_BYTES || !MAGIC.every((byte, at) => bytes[at] === byte)) return undefined;
  const checksum = new DataView(bytes.buffer, bytes.byteOffset).getUint32(CHECKSUM_AT, true);
  if (checksum !== crc32c(bytes, 0, CHECKSUM_AT) || bytes[VERSION_AT] !== GROUP_VERSION) return undefined;
  const name = toEncodedMessage(bytes.subarray(NAME_AT, NAME_AT + (bytes[LENGTH_AT] ?? 0)));
  return isGroupName(name) ? name : undefined;
}

/** @param text ASCII */
function asciiBytes(text: string): Uint8Array {
  return Uint8Array.from(text, (character) => character.charCodeAt(0));
}
