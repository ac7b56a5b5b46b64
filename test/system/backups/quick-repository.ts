// Creates an empty restic repository whose key opens at once. `restic init` tunes scrypt so that every later restic process
// spends half a second of CPU time on the password, and a backup takes several processes. The format is that of restic's
// design document, "Keys, Encryption and MAC". Tepui creates the repositories of postgres.test.ts and volumes/admission.test.ts.
import { createCipheriv, createHash, randomBytes, scryptSync } from "node:crypto";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";

const SCRYPT = { N: 16, r: 1, p: 1 };
/** Any irreducible polynomial of degree 53 will do. */
const CHUNKER_POLYNOMIAL = "25b8a5a6b8ea89";

export async function createQuickRepository(directory: string, password: string): Promise<void> {
  const [master, salt] = [randomBytes(64), randomBytes(64)];
  const [encrypt, k, r] = splitKey(master).map((part) => part.toString("base64"));
  const data = seal(scryptSync(password, salt, 64, SCRYPT), { mac: { k, r }, encrypt }).toString("base64");
  const key = JSON.stringify({
    created: new Date(),
    kdf: "scrypt",
    ...SCRYPT,
    salt: salt.toString("base64"),
    data,
  });
  const config = { version: 2, id: randomBytes(32).toString("hex"), chunker_polynomial: CHUNKER_POLYNOMIAL };
  for (const name of ["data", "index", "keys", "locks", "snapshots"])
    await mkdir(join(directory, name), { recursive: true, mode: 0o700 });
  await writeFile(join(directory, "keys", createHash("sha256").update(key).digest("hex")), key, {
    mode: 0o400,
  });
  await writeFile(join(directory, "config"), seal(master, config), { mode: 0o400 });
}

function splitKey(key: Buffer): readonly [Buffer, Buffer, Buffer] {
  return [key.subarray(0, 32), key.subarray(32, 48), key.subarray(48)];
}

function seal(key: Buffer, value: object): Buffer {
  const [encrypt, k, r] = splitKey(key);
  const nonce = randomBytes(16);
  const ciphertext = createCipheriv("aes-256-ctr", encrypt, nonce).update(JSON.stringify(value));
  const mac = poly1305(ciphertext, r, createCipheriv("aes-128-ecb", k, null).update(nonce));
  return Buffer.concat([nonce, ciphertext, mac]);
}

/** RFC 8439, section 2.5. Node offers it only together with ChaCha20. */
function poly1305(message: Buffer, r: Buffer, s: Buffer): Buffer {
  const littleEndian = (bytes: Iterable<number>) =>
    [...bytes].reduceRight((sum, byte) => (sum << 8n) | BigInt(byte), 0n);
  const factor = littleEndian(r) & 0x0ffffffc0ffffffc0ffffffc0fffffffn;
  let sum = 0n;
  for (let at = 0; at < message.length; at += 16)
    sum = ((sum + littleEndian([...message.subarray(at, at + 16), 1])) * factor) % (2n ** 130n - 5n);
  const tag = BigInt.asUintN(128, sum + littleEndian(s));
  return Buffer.from(tag.toString(16).padStart(32, "0"), "hex").reverse();
}
