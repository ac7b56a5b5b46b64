// How a standby tells the leader which client certificate it has verified. It uses the Authorization header, so that the
// leader never authenticates the request with the standby's own certificate.
import type { CertificateInfo } from "../../../contract/auth/certificate-info.ts";

const SCHEME = "Tepui-Forwarded ";

export interface ForwardedCertificate {
  readonly certificate: CertificateInfo;
  /** The standby's own Authorization header. Without one, its client certificate authenticates it. */
  readonly sender?: string | undefined;
}

export function formatForwarded(forwarded: ForwardedCertificate): string {
  return SCHEME + Buffer.from(JSON.stringify(forwarded)).toString("base64url");
}

/** Returns undefined for any other header. Anybody can send one, so the caller must authenticate the sender. */
export function parseForwarded(header: string | undefined): ForwardedCertificate | undefined {
  if (header?.startsWith(SCHEME) !== true) return undefined;
  try {
    const { certificate, sender } = JSON.parse(
      Buffer.from(header.slice(SCHEME.length), "base64url").toString(),
    );
    const { id, name, role, expiresAt } = certificate;
    const isValid = [id, name, role, sender ?? ""].every((each) => typeof each === "string");
    return isValid && typeof expiresAt === "number"
      ? { certificate: { id, name, role, expiresAt }, sender: sender ?? undefined }
      : undefined;
  } catch {
    return undefined;
  }
}
