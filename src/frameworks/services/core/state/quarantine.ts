// Refuses the changes that would replace a quarantined service, or delete its group.
import { includes, type Quarantine } from "../../../runtime/records/quarantine.ts";
import type { DesiredState } from "../../model.ts";

/** @throws RequestError */
export function checkQuarantine(quarantine: Quarantine, before: DesiredState, after: DesiredState): void {
  const removed = [...before.groups.keys()].filter((id) => !after.groups.has(id));
  const paths = [...after.specs.keys(), ...after.groups.keys()];
  for (const owner of quarantine.causes.keys())
    if (paths.some((id) => includes(owner, id)) || removed.some((id) => includes(id, owner)))
      throw quarantine.refusalFor(owner);
}
