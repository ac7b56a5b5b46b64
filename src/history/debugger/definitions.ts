// The services and jobs of the web UI's Compare page, field by field, for the debugger's `diff`.
import type { DebugLog } from "../../debugger/index.ts";
import type { Inflate } from "../../explain/stores/store-records.ts";
import { compareInventories, takeInventory } from "../timeline/compare.ts";
import { diffDefinitions } from "../timeline/definition-change.ts";

/** Returns the definitions that exist at both log indexes and differ. */
export async function changedDefinitions(log: DebugLog, from: number, to: number, inflate: Inflate) {
  const inventoryAt = (index: number) => log.readState(index, (state) => takeInventory(state, inflate));
  const { services, jobs } = compareInventories(
    await inventoryAt(from),
    await inventoryAt(to),
    () => false,
    Infinity,
  );
  return [...services.rows, ...jobs.rows].flatMap(({ subject, before, after }) =>
    before === null || after === null ? [] : { subject, fields: diffDefinitions(before, after) },
  );
}
