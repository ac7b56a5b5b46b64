// Encrypts the frameworks' secrets with AES-256-GCM. The key file is identical on all masters and is never written to
// the log.
import { createCipheriv, createDecipheriv, createHash, createHmac, randomBytes } from "node:crypto";
import { KEY_ID_BYTES, type SecretBox } from "../../api/store/secrets.ts";
import { errorMessage } from "../../kernel/errors.ts";
import type { Logger } from "../../kernel/ports.ts";
import { watchFile } from "../config/watched-file.ts";

/** Shorter keys could be guessed. */
const KEY_CHARACTERS_MIN = 32;
const KEY_BYTES = 32;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
const CIPHER = "aes-256-gcm";

interface Key {
  /** The key id, stored with each encrypted value. */
  readonly id: Buffer;
  readonly bytes: Buffer;
  /** Derives the nonces of deterministic encryption. */
  readonly nonceKey: Buffer;
}

/**
 * Reloads the file when it changes.
 * @param path a file with one key of at least 32 characters per line, for example from `openssl rand -base64 32`. The
 * first key encrypts and all keys decrypt, which allows key rotation.
 * @throws Error that names the file
 */
export async function openStoreKey(path: string, logger: Logger): Promise<SecretBox & { stop(): void }> {
  const parse = (text: string) => parseStoreKeys(text, path).map(deriveKey);
  const file = await watchFile(path, parse, logger).catch((error: unknown) => {
    throw new Error(`--store-key: ${errorMessage(error)}`);
  });
  return { ...boxOf(file.content), reload: file.reload, stop: file.stop };
}

/** @throws Error if the file has no key, or a short one */
export function parseStoreKeys(text: string, path: string): readonly string[] {
  const lines = text.split("\n").map((line) => line.trim());
  const keys = lines.filter((line) => line !== "");
  if (keys.length === 0 || keys.some((key) => key.length < KEY_CHARACTERS_MIN))
    throw new Error(
      `${path} has no key, or a line of fewer than ${KEY_CHARACTERS_MIN} characters. Generate one with: openssl rand -base64 32`,
    );
  return keys;
}

export function storeKeyId(text: string): string {
  return deriveKey(text).id.toString("hex");
}

/** Returns the content of a new key file. */
export function newStoreKey(): string {
  return `${randomBytes(KEY_BYTES).toString("base64")}\n`;
}

/** @param texts at least one */
export function createSecretBox(texts: readonly string[]): SecretBox {
  const keys = texts.map(deriveKey);
  return boxOf(() => keys);
}

function boxOf(keys: () => readonly Key[]): SecretBox {
  const keyWith = (keyId?: string) =>
    keys().find(({ id }) => id.toString("hex") === keyId) ?? (keys()[0] as Key);
  return {
    keyIds: () => keys().map(({ id }) => id.toString("hex")),
    seal: (value, associatedData, keyId) =>
      encrypt(keyWith(keyId), randomBytes(NONCE_BYTES), value, associatedData),
    sealDeterministically(value, associatedData, keyId) {
      const current = keyWith(keyId);
      // A synthetic nonce repeats only together with its plaintext, which is safe for GCM.
      const digest = createHmac("sha256", current.nonceKey)
        .update(JSON.stringify([associatedData, value]))
        .digest();
      return encrypt(current, digest.subarray(0, NONCE_BYTES), value, associatedData);
    },
    open(sealed, associatedData) {
      const all = Buffer.from(sealed, "base64");
      const key = keys().find(({ id }) => all.subarray(0, KEY_ID_BYTES).equals(id));
      if (key === undefined) return null;
      const nonce = all.subarray(KEY_ID_BYTES, KEY_ID_BYTES + NONCE_BYTES);
      const rest = all.subarray(KEY_ID_BYTES + NONCE_BYTES);
      try {
        const decipher = createDecipheriv(CIPHER, key.bytes, nonce, { authTagLength: TAG_BYTES })
          .setAAD(Buffer.from(associatedData))
          .setAuthTag(rest.subarray(0, TAG_BYTES));
        return Buffer.concat([decipher.update(rest.subarray(TAG_BYTES)), decipher.final()]).toString("utf8");
      } catch {
        return null;
      }
    },
  };
}

function encrypt({ id, bytes }: Key, nonce: Buffer, value: string, associatedData: string): string {
  const cipher = createCipheriv(CIPHER, bytes, nonce).setAAD(Buffer.from(associatedData));
  const sealed = Buffer.concat([cipher.update(value, "utf8"), cipher.final()]);
  return Buffer.concat([id, nonce, cipher.getAuthTag(), sealed]).toString("base64");
}

function deriveKey(text: string): Key {
  const hash = (purpose: string) => createHash("sha256").update(`tepui store ${purpose} ${text}`).digest();
  return {
    id: hash("number").subarray(0, KEY_ID_BYTES),
    bytes: hash("key"),
    nonceKey: hash("nonce"),
  };
}
