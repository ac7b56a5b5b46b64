// Gives the debugger the history's views, which need the host's decoders.
import { type DebugLog, STATE_TABLES, type Tables } from "../../debugger/index.ts";
import { changedDefinitions, viewTables } from "../../history/index.ts";
import { historyQueryHelpers } from "../read-replica/query-helpers.ts";

export { nameMatcher } from "../../history/index.ts";

export const TABLES: Tables = { ...viewTables(historyQueryHelpers.inflate), ...STATE_TABLES };

export function findChangedDefinitions(
  log: DebugLog,
  from: number,
  to: number,
): ReturnType<typeof changedDefinitions> {
  return changedDefinitions(log, from, to, historyQueryHelpers.inflate);
}
