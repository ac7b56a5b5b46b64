// Reads a registry's certificates in the layout of Docker's certs.d: `*.crt` files are CAs, and `NAME.cert` is a client
// certificate whose key is in `NAME.key` or in the same file.
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import type { TlsSettings } from "../../../../../http/outgoing/client.ts";
import { readCertificates } from "../../../../../http/outgoing/trust-store.ts";

/** Like containerd, ignores a directory that has a hosts.toml. Rejects with an Error that names the invalid file. */
export async function readCertificateFiles(dir: string): Promise<TlsSettings> {
  const names = (await readdir(dir)).sort();
  if (names.includes("hosts.toml")) return {};
  const withExtension = (extension: string) => names.filter((name) => name.endsWith(extension));
  const readKey = async (certName: string): Promise<string> => {
    const keyName = certName.replace(/\.cert$/, ".key");
    const key = await readFile(join(dir, names.includes(keyName) ? keyName : certName), "utf8");
    if (key.includes("PRIVATE KEY-----")) return key;
    throw new Error(
      `${join(dir, certName)} has no key in ${keyName}; a CA certificate must have the extension .crt`,
    );
  };
  const readChain = async (name: string) => (await readCertificates(join(dir, name))).join("\n");
  return {
    ca: await Promise.all(withExtension(".crt").map(readChain)),
    cert: await Promise.all(withExtension(".cert").map(readChain)),
    key: await Promise.all(withExtension(".cert").map(readKey)),
  };
}

export function mergeTls(all: readonly TlsSettings[]): TlsSettings {
  const lists = (["ca", "cert", "key"] as const).map(
    (name) => [name, all.flatMap((tls) => tls[name] ?? [])] as const,
  );
  return {
    ...(all.some((tls) => tls.rejectUnauthorized === false) ? { rejectUnauthorized: false } : {}),
    ...Object.fromEntries(lists.filter(([, list]) => list.length > 0)),
  };
}
