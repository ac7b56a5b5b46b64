// The agent's copy of the workload policies. It is checkpointed, because executors can launch containers while no master
// is reachable.
import { sinceField } from "../../access/namespaces.ts";
import type { WorkloadPolicy } from "../../access/workload-policy.ts";
import type { NamespacePolicy } from "../../contract/workload-policy/violation.ts";
import { policyKey } from "../checkpoints/records.ts";
import type { Core } from "../supervisor/core.ts";

/**
 * @param policy null if the namespace was deleted
 * @param since tells the namespace from an earlier one of its name
 */
export function setPolicy(core: Core, name: string, policy: WorkloadPolicy | null, since?: number): void {
  const record = policy === null ? null : { name, policy, ...sinceField({ since }) };
  if (since !== undefined && since !== core.policies.get(name)?.since) core.history.forgetNamespace(name);
  if (JSON.stringify(record) === JSON.stringify(core.policies.get(name) ?? null)) return;
  if (record === null) core.policies.delete(name);
  else core.policies.set(name, record);
  core.dirty.set(policyKey(name), record);
}

export function replacePolicies(core: Core, policies: readonly NamespacePolicy[]): void {
  const names = new Set(policies.map(({ name }) => name));
  for (const name of [...core.policies.keys()]) if (!names.has(name)) setPolicy(core, name, null);
  for (const { name, policy, since } of policies) setPolicy(core, name, policy, since);
}
