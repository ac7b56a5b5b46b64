// Reads and validates a member's certificate, key and CA before startup, so that errors are reported then rather than
// as failed connections.
import { createPrivateKey, X509Certificate } from "node:crypto";
import { readFile } from "node:fs/promises";
import { certificateInfo } from "../../contract/auth/certificate-info.ts";
import { decodeText } from "../../contract/decode-text.ts";
import { errorMessage } from "../../kernel/errors.ts";
import { REJOIN_ADVICE, RENEW_ADVICE } from "../../kernel/text/renewal-advice.ts";
import { toUtf8 } from "../../migrations/host/utf16-files.ts";

export interface TlsPaths {
  readonly cert: string;
  readonly key: string;
  readonly ca: string;
}

/** PEM. */
export interface TlsFiles {
  readonly cert: Buffer;
  readonly key: Buffer;
  readonly ca: Buffer;
}

/** The flags that name the files: `--raft-cert` and so on, or `--tls-cert`. */
export type TlsFlags = "raft" | "tls";

/**
 * @param member the name that the certificate must have; null for any
 * @param nowMs wall time
 * @throws Error that names the invalid file and the problem
 */
export async function readTlsFiles(
  paths: TlsPaths,
  member: string | null,
  nowMs: number,
  flags: TlsFlags = "raft",
): Promise<TlsFiles> {
  const [cert, key, ca] = await Promise.all([
    read(`--${flags}-cert`, paths.cert),
    read(`--${flags}-key`, paths.key),
    read(`--${flags}-ca`, paths.ca),
  ]);
  const certificate = parseOrThrow(`--${flags}-cert`, paths.cert, () => new X509Certificate(cert));
  const privateKey = parseOrThrow(`--${flags}-key`, paths.key, () => createPrivateKey(key));
  parseOrThrow(`--${flags}-ca`, paths.ca, () => new X509Certificate(ca));
  const names = certificateNames(certificate);
  if (member !== null && !names.includes(member)) {
    throw new Error(
      `--${flags}-cert ${paths.cert} was issued to ${names.join(", ") || "no name"}, not to this member: ` +
        `"${member}" must be its common name or one of its DNS names`,
    );
  }
  if (!certificate.checkPrivateKey(privateKey)) {
    throw new Error(`--${flags}-key ${paths.key} is not the key of --${flags}-cert ${paths.cert}`);
  }
  if (nowMs > Date.parse(certificate.validTo)) {
    const advice =
      certificateInfo(certificate)?.role === "agent" ? `${RENEW_ADVICE}. ${REJOIN_ADVICE}` : RENEW_ADVICE;
    throw new Error(`--${flags}-cert ${paths.cert} expired at ${certificate.validTo}. ${advice}`);
  }
  return { cert, key, ca };
}

/**
 * Returns all three paths, or null if none is set.
 * @throws Error that names the missing flags
 */
export function requireAllTlsPaths({ cert, key, ca }: Partial<TlsPaths>, flags: TlsFlags): TlsPaths | null {
  if (cert !== undefined && key !== undefined && ca !== undefined) return { cert, key, ca };
  if ((cert ?? key ?? ca) === undefined) return null;
  const missing = Object.entries({ cert, key, ca }).flatMap(([name, path]) =>
    path === undefined ? `--${flags}-${name}` : [],
  );
  throw new Error(
    `--${flags}-cert, --${flags}-key and --${flags}-ca must be used together; missing: ${missing.join(" and ")}`,
  );
}

/** Returns a certificate's common names and DNS names. */
export function certificateNames(
  certificate: Pick<X509Certificate, "subject" | "subjectAltName">,
): readonly string[] {
  const common = [...certificate.subject.matchAll(/^CN=(.+)$/gm)].map(([, name = ""]) => name);
  // A name that contains a comma or a quote is quoted. Such names are ignored.
  const bare = (certificate.subjectAltName ?? "").replaceAll(/"(?:[^"\\]|\\.)*"/g, "");
  const dns = [...bare.matchAll(/(?:^|, )DNS:([^,]+)/g)].map(([, name = ""]) => name);
  return [...new Set([...common, ...dns])];
}

async function read(flag: string, path: string): Promise<Buffer> {
  try {
    return Buffer.from(decodeText(toUtf8(await readFile(path))));
  } catch (error) {
    throw new Error(`${flag} ${path} cannot be read: ${errorMessage(error)}`);
  }
}

function parseOrThrow<Value>(flag: string, path: string, parse: () => Value): Value {
  try {
    return parse();
  } catch (error) {
    throw new Error(`${flag} ${path} is not usable: ${errorMessage(error)}`);
  }
}
