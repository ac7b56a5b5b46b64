// What `tepui agents drain` says about the services and the containers on an agent.

import type { DrainPlan } from "../../../../kernel/agents/drain-plan.ts";
import { errorMessage } from "../../../../kernel/errors.ts";
import { clusterTarget, queryLeader } from "../../../client/masters.ts";
import type { OperatorFlags } from "../../../flags/client-settings.ts";
import { printNotice } from "../../../output/terminal.ts";

interface Flags extends OperatorFlags {
  readonly maxGrace?: number;
  readonly force?: boolean;
  readonly dryRun?: boolean;
}

/** A drain must also work for an operator who may not read the history. */
export async function fetchDrainPlan(agentId: string, flags: OperatorFlags): Promise<DrainPlan | undefined> {
  try {
    const { waits, workloads } = await queryLeader(
      `/tepui/v1/history/drain/${encodeURIComponent(agentId)}`,
      clusterTarget(flags),
    );
    return { waits, workloads };
  } catch (error) {
    printNotice(`cannot check where the agent's services would go: ${errorMessage(error)}`);
    return undefined;
  }
}

/** A real drain prints only what cannot move. */
export function drainPlanLines(
  plan: DrainPlan | undefined,
  agentName: string,
  flags: Flags,
): readonly string[] {
  if (plan === undefined || (flags.force && !flags.dryRun)) return [];
  const shown = plan.workloads.filter(({ outcome }) => flags.dryRun || outcome !== "moves");
  const lines = [...Map.groupBy(shown, ({ text }) => text)].map(([text, { length }]) =>
    length > 1 ? `${text} (${length} instances)` : text,
  );
  return shown.some(({ outcome }) => outcome === "blocked")
    ? [...lines, consequenceOf(agentName, flags)]
    : lines;
}

function consequenceOf(agentName: string, { force, maxGrace }: Flags): string {
  if (force === true) return "With --force, these instances stop at once.";
  if (maxGrace !== undefined)
    return `With --max-grace, these instances stop within ${maxGrace} s, even without a replacement.`;
  return `The drain waits rather than take a service below its minimum. Make room, force it with --force, or cancel it with tepui agents reactivate ${agentName}.`;
}
