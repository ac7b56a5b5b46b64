// Checks client certificates on a master. New certificates are recorded in the cluster state. Revoked ones are
// rejected, and their open connections are closed.
import type { CertificateProof } from "../access/identify.ts";
import { asWallMillis } from "../kernel/ids.ts";
import type { Master } from "../master/types.ts";
import { CERTIFICATES_SINCE } from "../state/migrations/index.ts";
import type { EndingTlsPort } from "./tls/port.ts";

/** How often open connections are checked. Milliseconds. */
const LOOK_INTERVAL_MS = 1_000;

/** @returns a function that checks that a certificate is not revoked */
export function certificatesAt(master: Master): (certificate: CertificateProof) => boolean {
  const told = new Set<string>();
  return ({ kind: _kind, ...facts }) => {
    const { certificates, revokedCertificates, format } = master.state();
    const { id } = facts;
    if (revokedCertificates.has(id)) return false;
    if (certificates.has(id) || told.has(id)) return true;
    // Only the leader records certificates, and only if all masters support that.
    if (format < CERTIFICATES_SINCE || !master.status().ready) return true;
    told.add(id);
    const certificate = { ...facts, expiresAt: asWallMillis(facts.expiresAt) };
    // If this master has lost leadership, the next leader records it on the client's next request.
    void master.submit({ kind: "note-certificate", certificate }).then(() => told.delete(id));
    return true;
  };
}

/** @returns a function that stops the checks */
export function endRevokedConnections(master: Master, port: EndingTlsPort): () => void {
  const timer = setInterval(() => {
    const { revokedCertificates } = master.state();
    if (revokedCertificates.size > 0) port.endRevoked((id) => revokedCertificates.has(id));
  }, LOOK_INTERVAL_MS);
  timer.unref();
  return () => clearInterval(timer);
}
