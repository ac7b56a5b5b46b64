// The gang flags of `tepui job run`, and the ranks that `tepui job show` lists.

import type { RunSpec } from "../../../frameworks/jobs/definitions/types.ts";
import { shownName } from "../../../kernel/agents/name.ts";
import { jobPath, type RunView } from "../../client/jobs.ts";
import type { ServicesClient } from "../../client/services.ts";
import type { Setting } from "../../flags/settings.ts";
import { exitColumns } from "../../output/exit-columns.ts";
import { tableOf } from "../../output/table.ts";
import type { Line } from "../../output/terminal.ts";

export const gangSettings = [
  {
    flags: "--gang",
    description:
      "start, preempt and retry the tasks together; each gets RANK, MASTER_ADDR and the variables of torchrun",
  },
  {
    flags: "--colocate-by <attribute>",
    description: "prefer agents with the same zone, region, hostname or attribute, such as rack, for a gang",
    parse: (text) => text.trim(),
  },
  {
    flags: "--until-rank-0",
    description: "a gang succeeds as soon as rank 0 does, and its other tasks are stopped",
  },
] as const satisfies readonly Setting[];

export type GangFlags = Pick<RunSpec, "gang" | "colocateBy" | "untilRank0">;

/** Returns an error message, or null. */
export function validateGangFlags({ gang, colocateBy, untilRank0 }: GangFlags): string | null {
  if (gang === true) return null;
  if (colocateBy !== undefined) return "--colocate-by requires --gang";
  return untilRank0 === true ? "--until-rank-0 requires --gang" : null;
}

export function toGangFields({ gang, colocateBy, untilRank0 }: GangFlags): GangFlags {
  return {
    ...(gang === true && { gang }),
    ...(colocateBy !== undefined && { colocateBy }),
    ...(untilRank0 === true && { untilRank0 }),
  };
}

export async function rankLines(client: ServicesClient, jobId: string, id: string): Promise<readonly Line[]> {
  const { tasks } = await client.get<RunView>(jobPath(jobId, `/runs/${id}`));
  const lines = tableOf(tasks, {
    RANK: ({ index }) => `${index}`,
    STATE: ({ status }) => status.replace("TASK_", "").toLowerCase(),
    HOST: shownName,
    TASK: ({ id }) => id,
    ...exitColumns(tasks),
  });
  return tasks.length === 0 ? [] : ["", ...lines];
}
