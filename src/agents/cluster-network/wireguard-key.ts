// The agent's WireGuard key. The private key is in a file that only root can read, and never leaves the host.
import { createPrivateKey, createPublicKey, randomBytes } from "node:crypto";
import { mkdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { replaceFiles } from "../../files/replace.ts";
import type { OwnKey } from "./wireguard.ts";

const KEY_BYTES = 32;
/** The PKCS #8 encoding of an X25519 key, up to the key itself (RFC 8410, section 7). */
const PKCS8_PREFIX = Buffer.from("302e020100300506032b656e04220420", "hex");

export interface StoredKey extends OwnKey {
  /** The rotation that the key is from. */
  readonly revision: number;
}

/** Null if the file is missing or damaged. */
export async function readKey(dir: string): Promise<StoredKey | null> {
  const file = join(dir, "wireguard.key");
  const read = (path: string) => readFile(path, "latin1").catch(() => "");
  const secret = Buffer.from(await read(file), "base64");
  if (secret.length !== KEY_BYTES) return null;
  const key = createPrivateKey({ key: Buffer.concat([PKCS8_PREFIX, secret]), format: "der", type: "pkcs8" });
  const publicKey = createPublicKey(key).export({ format: "der", type: "spki" }).subarray(-KEY_BYTES);
  const revision = Number(await read(join(dir, "wireguard.revision"))) || 0;
  return { file, publicKey: publicKey.toString("base64"), revision };
}

/** Returns the stored key, or a new one if there is none or it is older than the revision. */
export async function ensureKey(dir: string, revision: number): Promise<StoredKey | null> {
  const stored = await readKey(dir);
  if (stored !== null && stored.revision >= revision) return stored;
  await mkdir(dir, { recursive: true });
  const files = {
    [join(dir, "wireguard.key")]: `${randomBytes(KEY_BYTES).toString("base64")}\n`,
    [join(dir, "wireguard.revision")]: `${revision}\n`,
  };
  await replaceFiles(files, { mode: 0o600 });
  return await readKey(dir);
}
