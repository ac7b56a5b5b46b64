// Applies certificate events. Certificates expire by wall-clock time, which may be temporarily wrong, so expired ones
// are removed only to make room.
import type { WallMillis } from "../../kernel/ids.ts";
import type { EventOf } from "../events.ts";
import { CERTIFICATE_RETENTION_MS, CERTIFICATES_MAX, CERTIFICATES_REVOKED_MAX } from "../limits.ts";
import { agentOf } from "../lookups.ts";
import type { CertificateInfo, ClusterState } from "../model.ts";
import { evictOldest } from "../pairs.ts";

/** Removing expired certificates scans them all, so it runs only once per this many certificates. */
const PRUNE_INTERVAL = 1_000;

export function certificateSeen(
  { certificates }: ClusterState,
  { certificate }: EventOf<"CertificateSeen">,
  wall: WallMillis,
): void {
  if (certificates.size % PRUNE_INTERVAL === 0)
    for (const each of certificates.values()) if (isLongExpired(each, wall)) certificates.delete(each.id);
  certificates.set(certificate.id, { ...certificate, seenAt: wall });
  evictOldest(certificates, CERTIFICATES_MAX);
}

export function certificateRevoked(
  { certificates, revokedCertificates: revoked }: ClusterState,
  { certificate }: EventOf<"CertificateRevoked">,
  wall: WallMillis,
): void {
  if (revoked.size >= CERTIFICATES_REVOKED_MAX) revoked.delete(firstToExpire(revoked).id);
  certificates.delete(certificate.id);
  revoked.set(certificate.id, { ...certificate, revokedAt: wall });
}

/** @param certificates must not be empty */
export function firstToExpire(certificates: ReadonlyMap<string, CertificateInfo>): CertificateInfo {
  return [...certificates.values()].reduce((first, each) =>
    each.expiresAt < first.expiresAt ? each : first,
  );
}

/** Returns true if the certificate expired so long ago that no machine accepts it. */
export function isLongExpired({ expiresAt }: CertificateInfo, wall: WallMillis): boolean {
  return expiresAt + CERTIFICATE_RETENTION_MS <= wall;
}

export function agentClaimed(state: ClusterState, { agentId, holder }: EventOf<"AgentClaimed">): void {
  agentOf(state, agentId).holder = holder;
}

export function agentReleased(state: ClusterState, { agentId }: EventOf<"AgentReleased">): void {
  delete agentOf(state, agentId).holder;
}
