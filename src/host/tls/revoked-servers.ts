// Makes a client reject a master or agent with a revoked certificate, before it sends any data.
import { X509Certificate } from "node:crypto";
import { checkServerIdentity, type PeerCertificate } from "node:tls";
import { certificateId } from "../../contract/auth/certificate-info.ts";

/**
 * Returns a `checkServerIdentity` function for a TLS connection.
 * @param isRevoked takes a certificate id
 */
export function rejectRevokedServers(
  isRevoked: (id: string) => boolean,
): (host: string, certificate: PeerCertificate) => Error | undefined {
  return (host, certificate) =>
    isRevoked(certificateId(new X509Certificate(certificate.raw)))
      ? new Error(`the certificate of ${host} is revoked`)
      : checkServerIdentity(host, certificate);
}
