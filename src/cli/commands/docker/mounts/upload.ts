// `tepui docker upload`: replaces the cluster's copy of a bind mount with the local one.
import type { Command } from "commander";
import { STALE_STATUS } from "../../../../contract/uploads/api.ts";
import { EngineError } from "../../../../frameworks/docker/http/errors.ts";
import { KINDS } from "../../../../frameworks/docker/uploads/api.ts";
import { shellWord } from "../../../../kernel/text/shell-word.ts";
import { withSettings } from "../../../flags/settings.ts";
import { print } from "../../../output/terminal.ts";
import { rootOf } from "../proxy/copies/data.ts";
import { readState, sendChanges } from "../proxy/copies/send.ts";
import { viewOf } from "../proxy/copies/view.ts";
import { namePaths } from "../proxy/copies/warnings.ts";
import { PROXY_UPLOAD_ATTEMPTS_MAX } from "../proxy/limits.ts";
import { uploadError } from "../proxy/upload.ts";
import type { Workstation } from "../proxy/workstation.ts";
import {
  absolutePath,
  type Located,
  locate,
  MOUNT_SETTINGS,
  type MountFlags,
  olderCluster,
  openSession,
  refreshProxy,
  warn,
} from "./locate.ts";

export function addUploadCommand(parent: Command): void {
  const command = parent
    .command("upload")
    .description(
      "replace the cluster's copy of a bind mount with this machine's, as a whole. What containers wrote there is deleted",
    )
    .argument("<path>", "the mount's source on this machine, or a path in a source");
  withSettings(command, MOUNT_SETTINGS).action(async (path: string, flags: MountFlags) => {
    const [session, source] = [await openSession(flags), await absolutePath(path)];
    const copy = await locate(session, source, flags.project);
    const isReplaced = await replaceCopy(session, copy);
    await refreshProxy(session);
    for (const nested of copy.nested ?? [])
      warn(
        `${source}/${nested} has its own copy, which stays. To replace it: tepui docker upload ${shellWord(`${source}/${nested}`)}`,
      );
    print(
      isReplaced
        ? `Replaced the copy of ${source} in the volume ${copy.volume}.`
        : `No container has started with ${source} yet. The first one uploads it.`,
    );
  });
}

/** @returns false if the cluster has nothing to replace */
export async function replaceCopy(workstation: Workstation, copy: Located): Promise<boolean> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await replaceOnce(workstation, copy);
    } catch (error) {
      if (
        !(error instanceof EngineError && error.status === STALE_STATUS) ||
        attempt === PROXY_UPLOAD_ATTEMPTS_MAX
      )
        throw uploadError(copy.source, error);
    }
  }
}

async function replaceOnce(workstation: Workstation, copy: Located): Promise<boolean> {
  const state = await readState(workstation, copy);
  if (state === undefined) throw olderCluster();
  const kind = KINDS[state.reason ?? "unknown"];
  if (kind !== "source" && state.root !== copy.subpath)
    throw new Error(
      `it is part of a copy that is replaced only as a whole: tepui docker upload ${shellWord(rootOf(copy, state))}`,
    );
  if (!state.isPlaced) return false;
  // The agent checks too, and knows the tasks of other frameworks.
  const users = state.users.map(({ name }) => name);
  if (users.length > 0) throw new Error(`running containers use it: ${namePaths(users)}. Stop them first`);
  const view = await viewOf(copy, kind, state.inner);
  if (view.files.size === 0)
    throw new Error("it does not exist. To empty the cluster's copy, create an empty directory there");
  await sendChanges(workstation, view, {
    mode: "replace",
    revision: state.revision,
    keys: [...view.files.keys()],
  });
  return true;
}
