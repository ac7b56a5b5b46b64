// Reads certificates and CA bundles. While a CA is rotated, a bundle has two CAs, and the first one signs.
import { createHash, X509Certificate } from "node:crypto";
import { isIP } from "node:net";

const PEM_CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

export function parseBundle(pem: string | Buffer): readonly X509Certificate[] {
  return [...String(pem).matchAll(PEM_CERTIFICATE)].map(([text]) => new X509Certificate(text));
}

export function isIssuedBy(certificate: X509Certificate, ca: X509Certificate): boolean {
  return certificate.checkIssued(ca) && certificate.verify(ca.publicKey);
}

export function isValidFor(certificate: X509Certificate, host: string): boolean {
  return (isIP(host) === 0 ? certificate.checkHost(host) : certificate.checkIP(host)) !== undefined;
}

/** The SHA-256 of the first certificate, in hexadecimal. */
export function certificateDigest(pem: string): string {
  return createHash("sha256").update(new X509Certificate(pem).raw).digest("hex");
}

/** @returns the CA in PEM, or undefined if the bundle does not have it */
export function findByDigest(bundle: string | Buffer, digest: string): string | undefined {
  return parseBundle(bundle)
    .map(String)
    .find((pem) => certificateDigest(pem) === digest);
}
