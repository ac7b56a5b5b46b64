// The front of the queue: the runs among which the SDK chooses those that fit into a statement of demand.

import { namespaceNameOf } from "../../../../contract/auth/namespaces.ts";
import { partition } from "../../../../kernel/lists.ts";
import { DEMANDS_MAX } from "../../../sdk/pure.ts";
import type { Run, RunGroup } from "../model.ts";
import { compareByTurn, inTurn } from "./run-group.ts";

/** The SDK may leave out demand with named volumes, so that takes nothing from the shares of other runs. */
export function frontOf(groups: readonly RunGroup[]): readonly Run[] {
  const [withVolumes, plain] = partition(groups, ({ hasVolumes }) => hasVolumes);
  const teams = [...Map.groupBy(plain, ({ task }) => namespaceNameOf(task.role ?? "*")).values()];
  const teamShare = evenShare(teams, DEMANDS_MAX);
  const shared = teams.flatMap((team) => {
    const owners = [...Map.groupBy(team, ({ task }) => task.owner).values()];
    const share = evenShare(owners, teamShare);
    return owners.flatMap((own) => firstOf(own, share));
  });
  return [...shared, ...withVolumes.flatMap(({ runs }) => runs.slice(0, DEMANDS_MAX))].sort(compareByTurn);
}

/** The most runs that one party gets if all take turns. */
function evenShare(parties: readonly (readonly RunGroup[])[], total: number): number {
  const sizes = parties.map((groups) => groups.reduce((sum, { runs }) => sum + runs.length, 0));
  let left = total;
  for (const [at, size] of sizes.sort((a, b) => a - b).entries()) {
    const share = left / (sizes.length - at);
    if (size >= share) return Math.ceil(share);
    left -= size;
  }
  return total;
}

function firstOf(groups: readonly RunGroup[], count: number): readonly Run[] {
  let left = count;
  const regularFirst = partition(groups, ({ task }) => task.revocable !== true);
  return regularFirst.flatMap((part) => [...inTurn(part, () => left-- > 0)]);
}
