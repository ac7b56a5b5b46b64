// A certificate authority for tests. openssl creates its files in the test's directory.
import { execFile } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import type { TlsFiles, TlsPaths } from "../../src/host/tls/files.ts";
import type { LiveTlsFiles } from "../../src/host/tls/live-files.ts";

const run = promisify(execFile);
const DAYS = "30";

export interface CertificateAuthority {
  /** Issues a certificate with this common name and optional DNS names. */
  issue(name: string, dnsNames?: readonly string[]): Promise<TlsPaths>;
}

export async function createCertificateAuthority(dir: string, name: string): Promise<CertificateAuthority> {
  const ca = join(dir, `${name}.crt`);
  const caKey = join(dir, `${name}.key`);
  await makeKey(caKey);
  await openssl("req", "-x509", "-new", "-key", caKey, "-subj", `/CN=${name}`, "-days", DAYS, "-out", ca);
  let issued = 0;
  return {
    async issue(commonName, dnsNames = []) {
      const base = join(dir, `${name}-${++issued}`);
      const paths = { cert: `${base}.crt`, key: `${base}.key`, ca };
      await makeKey(paths.key);
      await openssl("req", "-new", "-key", paths.key, "-subj", `/CN=${commonName}`, "-out", `${base}.csr`);
      const names = dnsNames.map((dns) => `DNS:${dns}`).join(",");
      await writeFile(`${base}.ext`, names === "" ? "" : `subjectAltName=${names}\n`);
      const sign = ["x509", "-req", "-in", `${base}.csr`, "-CA", ca, "-CAkey", caKey, "-CAcreateserial"];
      await openssl(...sign, "-days", DAYS, "-extfile", `${base}.ext`, "-out", paths.cert);
      return paths;
    },
  };
}

function makeKey(path: string): Promise<void> {
  return openssl("genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256", "-out", path);
}

async function openssl(...args: string[]): Promise<void> {
  await run("openssl", args);
}

/** Wraps TLS files that are never reloaded. */
export function staticTlsFiles(files: TlsFiles): LiveTlsFiles {
  return { current: () => files, onChange: () => undefined, stop: () => undefined };
}
