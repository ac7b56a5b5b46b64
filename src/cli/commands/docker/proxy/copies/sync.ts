// Brings the cluster's copy of one mounted path up to date, by the rules of its kind.
import { KINDS, type MountState, type Reason } from "../../../../../frameworks/docker/uploads/api.ts";
import { errorMessage } from "../../../../../kernel/errors.ts";
import { currentPath, type VolumeUpload } from "../upload.ts";
import type { Workstation } from "../workstation.ts";
import { describeData, followUndecided, hasTaskChanges, isSeeded, rootOf, seedData } from "./data.ts";
import { observe } from "./observe.ts";
import type { Occasion, Round } from "./round.ts";
import { ChangedError } from "./scan.ts";
import { isStaleRevision, requireState, retryWhileStale, sendChanges } from "./send.ts";
import { mirrorSource } from "./source.ts";
import { modeOf, type View, viewOf, visibleState } from "./view.ts";
import { inDoubt, type Notice } from "./warnings.ts";

export interface Synced {
  readonly notices: readonly Notice[];
  /** Undefined if the local files cannot be read, and need not be. */
  readonly view: View | undefined;
  /** Whether local edits can arrive. */
  readonly isFollowed: boolean;
  /** Whether the cluster's copy had any files before. */
  readonly hadFiles: boolean;
}

const RULES = { source: mirrorSource, data: seedData, undecided: followUndecided };

/** @throws Error if a local change can neither arrive nor be left out */
export async function syncCopy(
  workstation: Workstation,
  upload: VolumeUpload,
  occasion: Occasion,
): Promise<Synced> {
  return await retryWhileStale(
    async () =>
      syncOnce(workstation, { ...upload, real: await currentPath(upload, upload.isFile) }, occasion),
    (error) => error instanceof ChangedError || isStaleRevision(error),
  );
}

/** The state is read before the files. If a download replaces both in between, the revision refuses the upload. */
async function syncOnce(workstation: Workstation, upload: VolumeUpload, occasion: Occasion): Promise<Synced> {
  const found = await requireState(workstation, upload);
  const reason = found.reason ?? upload.reason ?? (await observe(upload.real, false));
  const kind = KINDS[reason];
  const hadFiles = isSeeded(found);
  const isFollowed = kind !== "data" || (reason === "empty" && !hadFiles);
  let round: Round;
  try {
    round = await roundOf(workstation, await viewOf(upload, kind, found.inner), found, reason, occasion);
  } catch (error) {
    // A local Docker may have given a database's directory to another user, or it has outgrown the limits.
    const root = rootOf(upload, found);
    const why = `cannot be compared: ${errorMessage(error)}`;
    if (kind === "data" && hadFiles)
      return {
        notices: [{ text: describeData(root, reason, `your files, which ${why}`) }],
        view: undefined,
        isFollowed,
        hadFiles,
      };
    throw kind === "undecided" && hasTaskChanges(found) && !(error instanceof ChangedError)
      ? inDoubt(root, `your files ${why}. Containers have changed theirs`)
      : error;
  }
  return { notices: await RULES[kind](round), view: round.view, isFollowed, hadFiles };
}

async function roundOf(
  workstation: Workstation,
  view: View,
  found: MountState,
  reason: Reason,
  occasion: Occasion,
): Promise<Round> {
  const state = visibleState(view, found);
  const differences = await workstation.digests.compare(view.files, state.versions, (file) =>
    modeOf(view, file),
  );
  const skipped = [
    ...view.skipped,
    ...[...found.modified, ...found.added].filter((key) => view.isSkipped(key, true)),
  ];
  const { container, purpose } = occasion;
  const send: Round["send"] = async (changes) =>
    purpose !== "start" && !state.isPlaced
      ? []
      : (await sendChanges(workstation, view, { ...changes, revision: state.revision, skipped, container }))
          .conflicts;
  return { ...occasion, ...differences, workstation, view, state, reason, send };
}
