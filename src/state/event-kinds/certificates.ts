// Certificate events: first use, revocation, and the binding of agent ids to certificates.

import type { EventOf } from "../events.ts";
import { agentClaimed, agentReleased, certificateRevoked, certificateSeen } from "../evolve/certificates.ts";
import { agentOf } from "../lookups.ts";
import { preserveAgent } from "./agents.ts";
import type { EventKinds } from "./event-kind.ts";

export const CERTIFICATE_EVENTS = {
  CertificateSeen: {
    since: 6,
    evolve: certificateSeen,
    preserve: (cow) => cow.certificates(),
    text: certificateText,
  },
  CertificateRevoked: {
    since: 6,
    evolve: certificateRevoked,
    preserve: (cow) => cow.certificates(),
    effects: ({ certificate }) => [{ to: "agents", revoked: certificate.id }],
    text: certificateText,
    subjects: ({ certificate }) => [certificate.id, certificate.name],
  },
  AgentClaimed: {
    since: 6,
    evolve: agentClaimed,
    preserve: (cow, { agentId }) => preserveAgent(cow, agentId),
    text: (e) => `${e.agentId} by ${e.holder}`,
  },
  AgentReleased: {
    since: 6,
    evolve: agentReleased,
    preserve: (cow, { agentId }) => preserveAgent(cow, agentId),
    text: (e) => e.agentId,
    subjects: ({ agentId }) => [agentId],
  },
  DiskChosen: {
    since: 16,
    evolve: (state, { agentId, disk, isUsed, generation }) =>
      void Object.assign(agentOf(state, agentId), {
        diskGeneration: generation,
        diskChoice: { disk, isUsed },
      }),
    preserve: (cow, { agentId }) => preserveAgent(cow, agentId),
    text: (e) => `${e.agentId} ${e.isUsed ? "uses" : "rejects"} the disk ${e.disk}`,
    subjects: ({ agentId, disk, isUsed }) => [agentId, disk, isUsed ? "used" : "rejected"],
  },
} satisfies Partial<EventKinds>;

function certificateText({ certificate }: EventOf<"CertificateSeen" | "CertificateRevoked">): string {
  return `${certificate.id} for ${certificate.name}, role ${certificate.role}`;
}
