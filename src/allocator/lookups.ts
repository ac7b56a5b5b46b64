// Lookups that throw an InvariantError if the entry is missing.
import { present } from "../kernel/assert.ts";
import type { AgentId, FrameworkId, RoleName } from "../kernel/ids.ts";
import type { AgentEntry, AllocatorState, Client, ClientNumber, FrameworkEntry, RoleEntry } from "./model.ts";

export function agentOf(s: AllocatorState, agentId: AgentId): AgentEntry {
  return present(s.agents.get(agentId), "agent is unknown to the allocator", { agentId });
}

export function frameworkOf(s: AllocatorState, frameworkId: FrameworkId): FrameworkEntry {
  return present(s.frameworks.get(frameworkId), "framework is unknown to the allocator", { frameworkId });
}

export function roleOf(s: AllocatorState, role: RoleName): RoleEntry {
  return present(s.roles.get(role), "role is unknown to the allocator", { role });
}

export function clientOf(s: AllocatorState, number: ClientNumber): Client {
  return present(s.clients.get(number), "client is unknown to the allocator", { number });
}
