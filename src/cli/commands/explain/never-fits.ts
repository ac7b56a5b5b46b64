// Warns of definitions whose tasks would not start even in an empty cluster.

import type { Demand } from "../../../frameworks/sdk/pure.ts";
import { formatPlannedTask } from "../../../frameworks/shared/placement/planned-task.ts";
import type { WaitReason } from "../../../placement/reason.ts";
import { electionTarget, queryLeader } from "../../client/masters.ts";
import { reportGpuDefaults } from "../../flags/gpu-flags.ts";
import { printNotice } from "../../output/terminal.ts";

/**
 * Only warns, because the missing agent may be added later. Also reports the default size of a task with GPUs.
 * @param tasks by the name of their workload
 * @param isDryRun also warns if every suitable agent is out of service
 * @returns the fields for `--json`
 */
export async function warnOfNeverFitting(
  masters: readonly string[],
  tasks: readonly (readonly [string, Demand])[],
  isDryRun = false,
) {
  const neverFits: { readonly name: string; readonly reason: WaitReason }[] = [];
  const target = electionTarget(masters);
  for (const [name, demand] of tasks) {
    reportGpuDefaults(name, demand.resources);
    const path =
      `/tepui/v1/history/placement?${new URLSearchParams({ task: formatPlannedTask(demand) })}` as const;
    // A client may reach only the services, or lack the right to read the history.
    const { reason } = await queryLeader(path, target).catch(() => ({ reason: null }));
    if (!reason || !(reason.isPermanent || isDryRun)) continue;
    printNotice(`Warning: ${name} cannot start${reason.isPermanent ? "" : " now"}: ${reason.text}`);
    if (reason.isPermanent) neverFits.push({ name, reason });
  }
  return neverFits.length === 0 ? {} : { neverFits };
}
