// `tepui docker upload`: replaces the cluster's copy of a bind mount with the local one.
import type { Command } from "commander";
import { DIRECTORY, hasFiles } from "../../../../contract/uploads/api.ts";
import { KINDS, type MountState } from "../../../../frameworks/docker/uploads/api.ts";
import { shellWord } from "../../../../kernel/text/shell-word.ts";
import { type Setting, withSettings } from "../../../flags/settings.ts";
import { confirm } from "../../../output/confirm.ts";
import { print } from "../../../output/terminal.ts";
import { rootOf } from "../proxy/copies/data.ts";
import { originOf, requireState, retryWhileStale, sendChanges } from "../proxy/copies/send.ts";
import { viewOf } from "../proxy/copies/view.ts";
import { nameKeys, namePaths } from "../proxy/copies/warnings.ts";
import { uploadError } from "../proxy/upload.ts";
import type { Workstation } from "../proxy/workstation.ts";
import {
  absolutePath,
  type Located,
  locate,
  MOUNT_SETTINGS,
  type MountFlags,
  openSession,
  refreshProxy,
  warn,
} from "./locate.ts";

interface UploadFlags extends MountFlags {
  readonly yes?: boolean;
}

/** Decides whether the files that the text describes may be deleted. */
type MayLose = (loss: string) => boolean | Promise<boolean>;

const settings: readonly Setting[] = [
  ...MOUNT_SETTINGS,
  { flags: "--yes", description: "do not ask before deleting files that this machine has not downloaded" },
];

export function addUploadCommand(parent: Command): void {
  const command = parent
    .command("upload")
    .description(
      "replace the cluster's copy of a bind mount with this machine's, as a whole. What containers wrote there is deleted",
    )
    .argument("<path>", "the mount's source on this machine, or a path in a source");
  withSettings(command, settings).action(async (path: string, flags: UploadFlags) => {
    const session = await openSession(flags);
    const source = await absolutePath(path);
    const copy = await locate(session, source, flags.project);
    const isReplaced = await replaceCopy(session, copy, (loss) => flags.yes === true || ask(loss));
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

async function ask(loss: string): Promise<boolean> {
  if (!process.stdin.isTTY || !process.stdout.isTTY) return false;
  warn(loss);
  return await confirm("replace");
}

/** @returns false if the cluster has nothing to replace */
export async function replaceCopy(
  workstation: Workstation,
  copy: Located,
  mayLose: MayLose,
): Promise<boolean> {
  return await retryWhileStale(() => replaceOnce(workstation, copy, mayLose)).catch((error: unknown) =>
    Promise.reject(uploadError(copy.source, error)),
  );
}

async function replaceOnce(workstation: Workstation, copy: Located, mayLose: MayLose): Promise<boolean> {
  const state = await requireState(workstation, copy);
  const kind = KINDS[state.reason ?? "unknown"];
  if (kind !== "source" && state.root !== copy.subpath)
    throw new Error(
      `it is part of a copy that is replaced only as a whole: tepui docker upload ${shellWord(rootOf(copy, state))}`,
    );
  if (!state.isPlaced) return false;
  if (kind === "source" && (await replaceFile(workstation, copy, state))) return true;
  // The agent checks too, and knows the tasks of other frameworks.
  const users = state.users.map(({ name }) => name);
  if (users.length > 0) throw new Error(`running containers use it: ${namePaths(users)}. Stop them first`);
  const view = await viewOf(copy, kind, state.inner);
  if (view.files.size === 0) throw new Error("it does not exist on this machine");
  const loss = await describeLoss(workstation, copy, state);
  if (loss !== undefined && !(await mayLose(loss)))
    throw new Error(`${loss}. To replace it anyway, pass --yes`);
  await sendChanges(workstation, view, {
    mode: "replace",
    revision: state.revision,
    keys: [...view.files.keys()],
  });
  return true;
}

/** One file of a source, or its deletion, arrives like an edit, so containers may run. @returns false for anything else */
async function replaceFile(workstation: Workstation, copy: Located, state: MountState): Promise<boolean> {
  const { subpath, isFile } = copy;
  const wasFile =
    state.root !== subpath && state.versions.some(([key, digest]) => key === subpath && digest !== DIRECTORY);
  if (!isFile && !wasFile) return false;
  const view = await viewOf(copy, "source", state.inner);
  if (!isFile && view.files.size > 0) return false;
  const { conflicts } = await sendChanges(workstation, view, {
    mode: "mirror",
    revision: state.revision,
    keys: [...view.files.keys()],
    removed: isFile ? [] : [subpath],
    overwrites: true,
  });
  return conflicts.length === 0;
}

/** @returns undefined if this machine has had all that the cluster's copy has */
async function describeLoss(
  workstation: Workstation,
  copy: Located,
  state: MountState,
): Promise<string | undefined> {
  const written = [...state.modified, ...state.added];
  // Another machine's download makes the containers' files part of the baseline.
  const isKnown =
    KINDS[state.reason ?? "unknown"] === "source" ||
    !hasFiles(state.versions) ||
    (state.origins?.includes(await originOf(workstation, copy.source)) ?? state.isOwn);
  if (written.length === 0 && isKnown) return undefined;
  const files = state.versions.flatMap(([key, digest]) => (digest === DIRECTORY ? [] : key));
  const what =
    written.length > 0
      ? `what containers have written, such as ${nameKeys(copy, written)}`
      : `files that another machine has uploaded or downloaded, such as ${nameKeys(copy, files)}`;
  const project = copy.project === undefined ? "" : ` --project ${shellWord(copy.project)}`;
  return `the upload would delete ${what}. To save the cluster's copy first, run \`tepui docker download${project} ${shellWord(copy.source)} DEST\``;
}
