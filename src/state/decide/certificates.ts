// Records and revokes certificates, and binds agent ids to them.

import type { AgentId } from "../../kernel/ids.ts";
import type { CommandOf, Context, RegisterAgent } from "../commands.ts";
import type { Event } from "../events.ts";
import { firstToExpire, isLongExpired } from "../evolve/certificates.ts";
import { CERTIFICATES_REVOKED_MAX } from "../limits.ts";
import type { Agent, CertificateInfo, ClusterState } from "../model.ts";
import { checkIssue } from "../pools/credentials.ts";
import { accepted, type Decision, dropped, rejected } from "./decision.ts";

export function decideNoteCertificate(
  state: ClusterState,
  { certificate, isIssued }: CommandOf<"note-certificate">,
  { wall }: Context,
): Decision {
  const { certificates, revokedCertificates } = state;
  const error = isIssued ? checkIssue(state, certificate.name, wall) : null;
  if (error !== null) return rejected("certificate-refused", error);
  const { id } = certificate;
  const isKnown = certificates.has(id) || revokedCertificates.has(id);
  if (isKnown) return dropped();
  return accepted([{ kind: "CertificateSeen", certificate }]);
}

export function decideRevokeCertificate(
  { revokedCertificates }: ClusterState,
  certificate: CertificateInfo,
  { wall }: Context,
): Decision {
  if (revokedCertificates.has(certificate.id)) return dropped();
  const isFull = revokedCertificates.size >= CERTIFICATES_REVOKED_MAX;
  if (isFull && !isLongExpired(firstToExpire(revokedCertificates), wall)) {
    const limitMessage = `The limit of ${CERTIFICATES_REVOKED_MAX} revoked certificates is reached (CERTIFICATES_REVOKED_MAX)`;
    return rejected(
      "certificate-refused",
      `${limitMessage}: replace the certificate authority (--tls-ca) to invalidate them all`,
    );
  }
  return accepted([{ kind: "CertificateRevoked", certificate }]);
}

export function decideReleaseAgent({ agents }: ClusterState, agentId: AgentId): Decision {
  const agent = agents.get(agentId);
  if (agent === undefined) return rejected("agent-not-found", `Agent ${agentId} not found`);
  return accepted(agent.holder === undefined ? [] : [{ kind: "AgentReleased", agentId }]);
}

/** Returns an error if the agent id is bound to a different certificate, or null. */
export function validateHolder({ id, holder }: Agent, { holder: presented }: RegisterAgent): string | null {
  if (holder === undefined || holder === presented) return null;
  const credential =
    presented === undefined ? "without a certificate" : `with the certificate of ${presented}`;
  return (
    `Agent ${id} belongs to ${holder}, but an agent tried to register with this id ${credential}. If the machine was rebuilt, ` +
    `release the id: tepui agents release ${id}`
  );
}

/** Binds the agent id to the first certificate that registers with it. */
export function claimEvents(
  agentId: AgentId,
  before: Agent | undefined,
  { holder }: RegisterAgent,
): readonly Event[] {
  if (holder === undefined || before?.holder !== undefined) return [];
  return [{ kind: "AgentClaimed", agentId, holder }];
}
