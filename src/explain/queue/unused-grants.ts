// Describes a demand's unused grants, for the list of problems and for the reason of its wait.

import { asMillis } from "../../kernel/ids.ts";
import { minOf } from "../../kernel/lists.ts";
import { timeText } from "../../placement/refusal-text.ts";
import { nameOfAgent } from "../../state/lookups.ts";
import type { ClusterState } from "../../state/model.ts";
import { avoidedUntil } from "../../state/scheduling/demand/unused-grants.ts";
import type { UnusedGrant } from "../../state/scheduling/model.ts";
import { toWallTime } from "../../state/wall-time.ts";

const VERBS = {
  declined: "declined",
  "no-response": "did not respond to the offer of",
  "other-task": "launched another task into",
  withdrawn: "repeatedly gave up",
} as const;

const REMEDY = "check the framework's log for a requirement that it does not report to the master";

/** @param records from `avoidedBy` */
export function unusedGrantsText(state: ClusterState, records: readonly UnusedGrant[]): string | undefined {
  const last = records.at(-1);
  if (last === undefined) return undefined;
  const host = nameOfAgent(state, last.agentId);
  const hosts = records.length === 1 ? host : `${records.length} agents, such as ${host}`;
  const until = timeText(toWallTime(state, asMillis(minOf(records.map(avoidedUntil)))));
  return `its framework ${VERBS[last.cause]} the resources that it was granted on ${hosts}, so the master makes no room for it there until ${until}; ${REMEDY}`;
}
