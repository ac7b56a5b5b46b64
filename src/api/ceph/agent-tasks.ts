// Masters have no Ceph client, so they have agents check the pool and delete images.
import type { AgentVerdict } from "../../contract/admission/frames.ts";
import type { CephAccess, CephTask } from "../../kernel/volumes/rbd.ts";
import type { Agent, ClusterState } from "../../state/model.ts";
import type { BaseContext } from "../base-context.ts";
import { CEPH_POLL_MS } from "./limits.ts";

export const NO_CEPH_AGENT =
  "No connected agent can attach Ceph volumes: install ceph-common on an agent, restart it, and run `tepui doctor` there";

export function cephAgents({ agents }: ClusterState): readonly Agent[] {
  return [...agents.values()].filter(
    ({ spec, connection }) => spec.takesRbd && connection.kind === "connected",
  );
}

/** The result is still pending after the timeout, or if the agent disconnects. */
export async function runCephTask(
  context: BaseContext,
  agent: Agent,
  ceph: CephTask & { readonly access: CephAccess },
  timeoutMs: number,
): Promise<AgentVerdict> {
  const { admission, clock, master } = context;
  if (admission === undefined) return { status: "refused", reason: NO_CEPH_AGENT };
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  for (;;) {
    const verdict = await admission.ask(agent, { ceph });
    if (verdict.status !== "pending" || clock.monotonicMs() >= deadlineMs) return verdict;
    await new Promise<void>((resolve) => clock.after(CEPH_POLL_MS, resolve));
    const { connection, spec } = master.state().agents.get(agent.id) ?? {};
    if (!context.isLeading() || connection?.kind !== "connected" || !spec?.takesRbd) return verdict;
  }
}
