// The agent's copy of the workload policies. It is checkpointed, because executors can launch containers while no master
// is reachable.
import type { WorkloadPolicy } from "../../access/workload-policy.ts";
import type { NamespacePolicy } from "../../contract/workload-policy/violation.ts";
import { policyKey } from "../checkpoints/records.ts";
import type { Core } from "../supervisor/core.ts";

/** @param policy null if the namespace was deleted */
export function setPolicy(core: Core, name: string, policy: WorkloadPolicy | null): void {
  const record = policy === null ? null : { name, policy };
  if (JSON.stringify(record) === JSON.stringify(core.policies.get(name) ?? null)) return;
  if (record === null) core.policies.delete(name);
  else core.policies.set(name, record);
  core.dirty.set(policyKey(name), record);
}

export function replacePolicies(core: Core, policies: readonly NamespacePolicy[]): void {
  const names = new Set(policies.map(({ name }) => name));
  for (const name of [...core.policies.keys()]) if (!names.has(name)) setPolicy(core, name, null);
  for (const { name, policy } of policies) setPolicy(core, name, policy);
}
