// Whether the masters' disks are too full for new work.
import type { Master } from "../../master/types.ts";
import { isRecorded } from "../../state/health/conditions.ts";

/** Returns the reason if every majority includes a master with a full disk. Its reserve is then left for deletions. */
export function diskOutage(master: Pick<Master, "state" | "members">): string | undefined {
  const state = master.state();
  if (state.conditions.size === 0) return undefined;
  const voters = master.members().filter(({ kind }) => kind === "voter");
  const full = voters.filter(({ id }) => isRecorded(state, { subject: "master", id, type: "disk-full" }));
  if (full.length === 0 || full.length * 2 < voters.length) return undefined;
  return `the disks of the masters ${full.map(({ id }) => id).join(", ")} are full, so only deletions are accepted`;
}
