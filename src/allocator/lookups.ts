// Lookups that throw an InvariantError if the entry is missing.
import { assertDefined } from "../kernel/assert.ts";
import type { AgentId, FrameworkId, RoleName } from "../kernel/ids.ts";
import type { AgentEntry, AllocatorState, Client, ClientNumber, FrameworkEntry, RoleEntry } from "./model.ts";

export function agentOf(s: AllocatorState, agentId: AgentId): AgentEntry {
  return assertDefined(s.agents.get(agentId), "agent is unknown to the allocator", { agentId });
}

export function frameworkOf(s: AllocatorState, frameworkId: FrameworkId): FrameworkEntry {
  return assertDefined(s.frameworks.get(frameworkId), "framework is unknown to the allocator", {
    frameworkId,
  });
}

export function roleOf(s: AllocatorState, role: RoleName): RoleEntry {
  return assertDefined(s.roles.get(role), "role is unknown to the allocator", { role });
}

export function clientOf(s: AllocatorState, clientNumber: ClientNumber): Client {
  return assertDefined(s.clients.get(clientNumber), "client is unknown to the allocator", {
    number: clientNumber,
  });
}
