// Creates a new cluster from an exported log (`tepui restore`). Every master derives the same log from the same file.
import { basename, dirname } from "node:path";
import type { GroupId, MemberId } from "../kernel/ids.ts";
import { seededRandom } from "../kernel/random.ts";
import type { MasterMember } from "../master/master.ts";
import { drawGroupId } from "../raft/index.ts";
import { importLog, type LogFileSummary } from "./log-file.ts";
import { beginGroup, type NewGroup } from "./new-group.ts";

export interface Restored extends NewGroup, LogFileSummary {
  readonly groupId: GroupId;
}

/**
 * Leaves nothing behind on failure.
 * @param members all masters of the new cluster
 * @throws LogDamage if the file is corrupt; Error if the directory is not empty
 */
export async function restoreLog(
  file: string,
  dataDirectory: string,
  members: readonly MasterMember[],
  signal?: AbortSignal,
): Promise<Restored> {
  const sorted = members.toSorted((a, b) => (a.id < b.id ? -1 : 1));
  const voters: readonly MemberId[] = sorted.map(({ id }) => id);
  const contacts = Object.fromEntries(
    sorted.map(({ id, raftAddress, apiAddress }) => [id, { raftAddress, apiAddress }]),
  );
  let begun: (NewGroup & { readonly groupId: GroupId }) | null = null;
  const summary = await importLog(file, dataDirectory, signal, async (folder, { id, bytes }) => {
    const groupId = drawGroupId(seededRandom(JSON.stringify([id, bytes, sorted])));
    begun = {
      ...(await beginGroup(dirname(folder), basename(folder), { voters, contacts }, groupId)),
      groupId,
    };
  });
  if (begun === null) throw new Error("the new cluster was not bootstrapped");
  return { ...summary, ...(begun as NewGroup & { readonly groupId: GroupId }) };
}
