// Loads the trusted CA certificates: Node's, the system's and those in NODE_EXTRA_CA_CERTS. Node
// ignores its defaults once a connection specifies a CA.
import { readdir, readFile } from "node:fs/promises";
import { delimiter, join } from "node:path";
import tls from "node:tls";
import { errorMessage } from "../../kernel/errors.ts";

export interface TrustStore {
  /** PEM. */
  readonly certificates: readonly string[];
  /** Why a path in an environment variable could not be used. Reported when a certificate is not trusted. */
  readonly problems: readonly string[];
}

/** The CA bundles of Debian, RHEL, SUSE and Alpine. */
const SYSTEM_BUNDLES = [
  "/etc/ssl/certs/ca-certificates.crt",
  "/etc/pki/tls/certs/ca-bundle.crt",
  "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
  "/etc/ssl/ca-bundle.pem",
  "/etc/ssl/cert.pem",
];
const SYSTEM_DIRS = ["/etc/ssl/certs", "/etc/pki/tls/certs"];

/** As in Go and OpenSSL, SSL_CERT_FILE replaces the system's bundle and SSL_CERT_DIR its directories. */
export async function loadTrustStore(environment: NodeJS.ProcessEnv): Promise<TrustStore> {
  const problems: string[] = [];
  const load = async (variable: string, defaults: readonly string[], read: typeof readCertificates) => {
    const paths = (environment[variable]?.trim() ?? "").split(delimiter).filter((path) => path !== "");
    const skip = (error: unknown) => {
      if (paths.length > 0) problems.push(`${variable}: ${errorMessage(error)}`);
      return [];
    };
    return (
      await Promise.all((paths.length > 0 ? paths : defaults).map((path) => read(path).catch(skip)))
    ).flat();
  };
  const all = [
    ...tls.rootCertificates,
    ...keychainCertificates(),
    ...(await load("SSL_CERT_FILE", SYSTEM_BUNDLES, readCertificates)),
    ...(await load("SSL_CERT_DIR", SYSTEM_DIRS, readDirectory)),
    ...(await load("NODE_EXTRA_CA_CERTS", [], readCertificates)),
  ];
  // The sources mostly overlap, and parsing a certificate is slow.
  const distinct = new Map(all.map((pem) => [pem.replace(/\s/g, ""), pem]));
  return { certificates: [...distinct.values()], problems };
}

/** macOS and Windows do not keep their CAs in files. */
function keychainCertificates(): readonly string[] {
  return process.platform !== "linux" ? tls.getCACertificates("system") : [];
}

/** Rejects with an Error that names the file if it has no PEM certificate. */
export async function readCertificates(path: string): Promise<readonly string[]> {
  const text = await readFile(path, "utf8");
  const found = text.match(/-----BEGIN (?:TRUSTED )?CERTIFICATE-----[^-]+-----END [A-Z ]+-----/g);
  if (found === null) throw new Error(`${path} contains no PEM certificate`);
  return found;
}

async function readDirectory(dir: string): Promise<readonly string[]> {
  const files = [];
  // Sequential, because a directory has hundreds of files and the thread pool also serves log writes.
  for (const name of await readdir(dir)) files.push(await readCertificates(join(dir, name)).catch(() => []));
  return files.flat();
}
