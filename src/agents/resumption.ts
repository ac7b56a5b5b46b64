// Shortens a registration to a `resume` frame.
import type { RegisterAgent, ResumeAgent } from "../contract/agent-protocol.ts";
import { policiesDigest } from "../contract/workload-policy/digest.ts";
import type { NamespacePolicy } from "../contract/workload-policy/violation.ts";
import { WorkloadDigest } from "../kernel/agents/workload-digest.ts";

/** From the latest `registered` frame. */
export type Resumable = Pick<ResumeAgent, "agentId" | "registration">;

export function toResumeFrame(
  frame: RegisterAgent,
  { agentId, registration }: Resumable,
  policies: readonly NamespacePolicy[] = [],
): ResumeAgent {
  const digest = new WorkloadDigest();
  for (const { frameworkId, taskId } of frame.tasks) digest.add("task", frameworkId, taskId);
  for (const { frameworkId, executor } of frame.executors)
    digest.add("executor", frameworkId, executor.executor_id.value);
  const { instance, takesAdmission, takesBackups, checksBackups, takesRunOptions, clusterNetwork } = frame;
  return {
    kind: "resume",
    agentId,
    registration,
    digest: digest.value(),
    ...(policies.length > 0 && { policiesDigest: policiesDigest(policies) }),
    ...(frame.takesVolumeChanges === true && { takesVolumeChanges: true }),
    ...(frame.takesUnixUsers === true && { takesUnixUsers: true }),
    ...(frame.takesBatchScopes === true && { takesBatchScopes: true }),
    ...(frame.networkDigest !== undefined && { networkDigest: frame.networkDigest }),
    ...(instance !== undefined && { instance }),
    ...(takesAdmission !== undefined && { takesAdmission }),
    ...(takesBackups !== undefined && { takesBackups }),
    ...(checksBackups !== undefined && { checksBackups }),
    ...(takesRunOptions !== undefined && { takesRunOptions }),
    ...(clusterNetwork !== undefined && { clusterNetwork }),
  };
}
