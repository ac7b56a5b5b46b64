// Creates a new cluster from an exported log (`tepui restore`). Every master derives the same log from the same file.
import { basename, dirname } from "node:path";
import type { GroupId, MemberId } from "../../kernel/ids.ts";
import { seededRandom } from "../../kernel/random.ts";
import type { MasterMember } from "../../master/master.ts";
import { bootstrapGroup, type NewGroup } from "../../master/storage/new-group.ts";
import { generateGroupId } from "../../raft/index.ts";
import { createNodeDisk } from "../node/disk.ts";
import { importLog, type LogExportSummary } from "./export-import.ts";

export interface Restored extends NewGroup, LogExportSummary {
  readonly groupId: GroupId;
}

/**
 * Leaves nothing behind on failure.
 * @param members all masters of the new cluster
 * @throws LogCorruptionError if the file is corrupt; Error if the directory is not empty
 */
export async function restoreLog(
  file: string,
  dataDirectory: string,
  members: readonly MasterMember[],
  { signal, revokesTokens = false }: { readonly signal?: AbortSignal; readonly revokesTokens?: boolean } = {},
): Promise<Restored> {
  const sorted = members.toSorted((a, b) => (a.id < b.id ? -1 : 1));
  const voters: readonly MemberId[] = sorted.map(({ id }) => id);
  const contacts = Object.fromEntries(
    sorted.map(({ id, raftAddress, apiAddress }) => [id, { raftAddress, apiAddress }]),
  );
  let group: (NewGroup & { readonly groupId: GroupId }) | null = null;
  const summary = await importLog(file, dataDirectory, signal, async (dir, { id, bytes }) => {
    // Masters whose logs differ get different ids, and so reject each other.
    const groupId = generateGroupId(seededRandom(JSON.stringify([id, bytes, sorted, revokesTokens])));
    group = {
      ...(await bootstrapGroup(createNodeDisk(dirname(dir)), basename(dir), {
        voters,
        contacts,
        groupId,
        revokesTokens,
      })),
      groupId,
    };
  });
  if (group === null) throw new Error("the new cluster was not bootstrapped");
  return { ...summary, ...(group as NewGroup & { readonly groupId: GroupId }) };
}
