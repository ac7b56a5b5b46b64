// Checks certificates: their validity period, key, issuer and names.
import { X509Certificate } from "node:crypto";
import { access, constants } from "node:fs/promises";
import { errorMessage, hasCode } from "../../kernel/errors.ts";
import { expiresSoon } from "../../state/health/expiries.ts";
import { isIssuedBy, isValidFor, parseBundle } from "../tls/certificates.ts";
import { readTlsFiles } from "../tls/files.ts";
import type { CertificateFiles, Daemon } from "./daemon.ts";
import { type Finding, finding, needsRoot, orOk, type Remedy } from "./finding.ts";

const DAY_MS = 86_400_000;

export const RENEW: Remedy = {
  fix: "Issue a new certificate and copy it to the machine. If tepui setup created the cluster in DIRECTORY:",
  commands: ["tepui setup DIRECTORY --renew"],
};

export const ROTATE_CA: Remedy = {
  fix: "Create a new CA and reissue all certificates from it. If tepui setup created the cluster in DIRECTORY, begin with:",
  commands: ["tepui rotate ca DIRECTORY trust"],
};

export const REISSUE: Remedy = {
  fix: "Issue a certificate from the cluster's CA that lists the address under which other machines reach this one.",
};

export function expiryFinding(subject: string, atMs: number, nowMs: number, remedy = RENEW): Finding {
  const date = new Date(atMs).toISOString();
  if (atMs <= nowMs) return finding("certificates", "failure", `${subject} expired at ${date}`, remedy);
  const days = Math.floor((atMs - nowMs) / DAY_MS);
  const left = days < 2 ? `${Math.floor((atMs - nowMs) / 3_600_000)} h` : `${days} days`;
  return finding("certificates", "warning", `${subject} expires in ${left}, at ${date}`, remedy);
}

/** Empty if the certificate is valid and does not expire soon. */
export function checkValidity(
  subject: string,
  certificate: X509Certificate,
  nowMs: number,
): readonly Finding[] {
  const [since, at] = [Date.parse(certificate.validFrom), Date.parse(certificate.validTo)];
  if (since <= nowMs) return expiresSoon({ at, since }, nowMs) ? [expiryFinding(subject, at, nowMs)] : [];
  return [
    finding("certificates", "failure", `${subject} is not valid before ${new Date(since).toISOString()}`, {
      fix: "Correct the clock of this machine or of the machine that issued the certificate.",
    }),
  ];
}

export async function checkCertificates(
  daemons: readonly Daemon[],
  nowMs: number,
): Promise<readonly Finding[]> {
  const checks = daemons.flatMap(({ certificates, advertisedHost }) =>
    certificates.map((files) => checkFiles(files, advertisedHost, nowMs)),
  );
  const message = checks.length === 0 ? "no certificates are configured" : "all certificates are valid";
  return orOk((await Promise.all(checks)).flat(), "certificates", message);
}

async function checkFiles(
  { flags, paths, member }: CertificateFiles,
  host: string | null,
  nowMs: number,
): Promise<readonly Finding[]> {
  try {
    await access(paths.key, constants.R_OK);
  } catch (error) {
    if (hasCode(error, "EACCES")) return [needsRoot("certificates", "reading the private keys")];
  }
  try {
    const { cert, ca } = await readTlsFiles(paths, member, nowMs, flags);
    const certificate = new X509Certificate(cert);
    const chain = parseBundle(`${cert}\n${ca}`);
    const issuers = chain.filter((each) => isIssuedBy(certificate, each));
    // While a CA is rotated, the bundle also holds the old one, whose expiry does not matter.
    const [issuer] = issuers.sort((a, b) => Date.parse(b.validTo) - Date.parse(a.validTo));
    return [
      ...checkValidity(paths.cert, certificate, nowMs),
      ...(issuer === undefined
        ? [finding("certificates", "failure", `${paths.cert} is not signed by ${paths.ca}`, REISSUE)]
        : checkValidity(`the CA in ${paths.ca}`, issuer, nowMs).map(withCaRemedy)),
      // Raft verifies the member id instead of the host.
      ...(flags === "raft" || host === null || isValidFor(certificate, host)
        ? []
        : [finding("certificates", "failure", `${paths.cert} is not valid for ${host}`, REISSUE)]),
    ];
  } catch (error) {
    return [finding("certificates", "failure", errorMessage(error), RENEW)];
  }
}

function withCaRemedy({ check, status, message }: Finding): Finding {
  return finding(check, status, message, ROTATE_CA);
}
