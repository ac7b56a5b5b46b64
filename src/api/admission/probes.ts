// Has an agent probe one of a framework's tasks. The request travels over the agent's connection to the leader, so it works
// while the framework's machine cannot reach the agent's.

import type { TaskProbe, TaskProbeResult } from "../../contract/admission/api.ts";
import { asId, type TaskId } from "../../kernel/ids.ts";
import type { Framework } from "../../state/model.ts";
import type { ApiContext } from "../context.ts";
import { PROBE_TIMEOUT_MS_MAX } from "./limits.ts";

export async function probeTask(
  { admission, master }: ApiContext,
  { id: frameworkId, tasks }: Framework,
  given: Omit<TaskProbe, "frameworkId">,
): Promise<TaskProbeResult> {
  const probe = { frameworkId, ...given, timeoutMs: Math.min(given.timeoutMs, PROBE_TIMEOUT_MS_MAX) };
  const agentId = tasks.get(asId<TaskId>(probe.taskId))?.agentId;
  const agent = agentId && master.state().agents.get(agentId);
  if (agent === undefined) return { kind: "no-response" };
  const verdict = await admission?.ask(agent, { probe });
  return verdict?.probed ?? { kind: verdict?.status === "pending" ? "no-response" : "unsupported" };
}
