// A run is a round trip: the container starts with the local files, and its changes come back when it exits. Before the start,
// the proxy decides which copies take part, and notes what other containers have left in them.
import { mkdir } from "node:fs/promises";
import { isDeepStrictEqual } from "node:util";
import { DIRECTORY, isAtOrBelow, lineageOf } from "../../../../../contract/uploads/api.ts";
import { KINDS, type MountState } from "../../../../../frameworks/docker/uploads/api.ts";
import type { Bind } from "../binds.ts";
import { hasRunningService, hasTaskChanges, isUsedByServices } from "../copies/data.ts";
import { ANY_NAME, ignoredAmong, refreshedIndexes } from "../copies/git.ts";
import { readState, sendChanges } from "../copies/send.ts";
import { scopeOf, viewOf } from "../copies/view.ts";
import { idOf } from "../copies/warnings.ts";
import type { ProxyContext } from "../forward.ts";
import type { Output, RoundTrip, Tracked } from "../tracker.ts";
import { uploadError, type VolumeUpload } from "../upload.ts";
import { describeRefusals, discardable, findRefusals, listedChanges } from "./changes.ts";

export function isForeground({ request }: Tracked): boolean {
  return request?.runKind === "foreground" || request?.binds.some((bind) => bind.isOutput) === true;
}

export function isOutput({ source }: VolumeUpload, binds: readonly Bind[]): boolean {
  return binds.some((bind) => bind.isOutput && isAtOrBelow(source, bind.source));
}

/** A detached container's output comes back if a client waits for its exit, as the SDKs do. */
export function writableUploads({ uploads, request }: Tracked): readonly VolumeUpload[] {
  const binds = (request?.binds ?? []).map((bind) =>
    request?.runKind === "detached" ? { ...bind, isOutput: !bind.isReadOnly } : bind,
  );
  return uploads.filter((upload) => "volume" in upload).filter((upload) => isOutput(upload, binds));
}

/** The cluster remains the authority for the data of a project or a team, and for what a foreground container finds there. */
export function canReturn(
  { subpath, mounted }: VolumeUpload,
  state: MountState,
  isForeground: boolean,
): boolean {
  const { reason = "unknown", origins = [] } = state;
  if (KINDS[reason] === "source") return true;
  const isOwn = state.isOwn && origins.length <= 1 && reason !== "chosen-data" && !state.isReplaced;
  if (!isOwn || state.root !== subpath || mounted !== undefined) return false;
  if (!isForeground) return state.isOfProject === false;
  return KINDS[reason] === "undecided" && !hasTaskChanges(state) && !hasRunningService(state);
}

/** Runs the work for each writable copy, between its uploads. */
async function eachUpload(
  { tracker }: ProxyContext,
  tracked: Tracked,
  work: (upload: VolumeUpload) => Promise<unknown>,
): Promise<void> {
  for (const upload of writableUploads(tracked))
    await tracker
      .exclusively(upload.volume, () => work(upload))
      .catch((error: unknown) => Promise.reject(uploadError(upload.source, error)));
}

/** Only a source is listed, because data can be much larger. */
function readListed(context: ProxyContext, upload: VolumeUpload): Promise<MountState | undefined> {
  return readState(context, upload, KINDS[upload.reason ?? "unknown"] === "source" ? { listed: "true" } : {});
}

/** Before the upload. It undoes the changes of an earlier run that could not come back, once the user knows of them. */
export async function clearLeftovers(context: ProxyContext, tracked: Tracked): Promise<void> {
  if (!isForeground(tracked)) return;
  await eachUpload(context, tracked, async (upload) => {
    const state = await readListed(context, upload);
    if (state === undefined || KINDS[state.reason ?? "unknown"] !== "source") return;
    // As dockerd does. Otherwise the container would see the files that the user has deleted.
    if (state.versions.some(([key, digest]) => key === upload.subpath && digest === DIRECTORY))
      await mkdir(upload.real, { recursive: true }).catch(() => undefined);
    if (state.isOfProject || state.users.some(({ canWrite }) => canWrite)) return;
    const refusals = findRefusals(upload, listedChanges(scopeOf(upload, "source", state.inner), state));
    const all = discardable(refusals);
    if (all.length === 0) return;
    context.reports.check([describeRefusals(upload, refusals)]);
    const view = await viewOf(upload, "source", state.inner);
    const [keys, removed] = [
      all.filter((key) => view.files.has(key)),
      all.filter((key) => !view.files.has(key)),
    ];
    await sendChanges(context, view, {
      mode: "mirror",
      revision: state.revision,
      keys,
      removed,
      overwrites: true,
    });
  });
}

/** After the upload. */
export async function beginRoundTrip(context: ProxyContext, tracked: Tracked): Promise<RoundTrip> {
  // Keep a round trip that is already due, because the container may be running.
  if (
    tracked.trip?.isDue &&
    tracked.trip.outputs.every(({ upload }) =>
      tracked.uploads.some((each) => isDeepStrictEqual(each, upload)),
    )
  )
    return { ...tracked.trip };
  const outputs: Output[] = [];
  await eachUpload(context, tracked, async (upload) => {
    const state = await readListed(context, upload);
    if (state === undefined || !canReturn(upload, state, isForeground(tracked))) return;
    const hasServices = isForeground(tracked) ? isUsedByServices(state) : state.isOfProject;
    outputs.push({ upload, foreign: hasServices ? [...digestsOf(await unitsOf(upload, state), state)] : [] });
  });
  return { outputs, isDue: isForeground(tracked) && outputs.length > 0 };
}

/** The changed paths. As for uploads, a directory that git ignores counts as a whole. */
async function unitsOf({ real, subpath, isFile }: VolumeUpload, { modified, added }: MountState) {
  const indexes = refreshedIndexes([...modified, ...added]);
  const keys = [...modified, ...added].filter((key) => !indexes.has(key));
  const parentsOf = (key: string) => lineageOf(key).slice(subpath.split("/").length, -1);
  const pathOf = (key: string) => `${key.slice(subpath.length + 1)}/${ANY_NAME}`;
  const ignored = await ignoredAmong(real, isFile ? [] : [...new Set(keys.flatMap(parentsOf))].map(pathOf));
  return keys.map((key) => parentsOf(key).find((parent) => ignored.has(pathOf(parent))) ?? key);
}

function digestsOf(keys: readonly string[], { listed = [] }: MountState): ReadonlyMap<string, string> {
  const units = new Set(keys);
  const entries = Map.groupBy(listed, ([key]) => lineageOf(key).find((each) => units.has(each)));
  return new Map(keys.map((key) => [key, idOf(entries.get(key)?.map(String).sort() ?? [])]));
}

/** The foreign paths that stay in the cluster: this container has not changed them, or a service may be writing there. */
export function stillForeign({ foreign }: Output, state: MountState): readonly string[] {
  const digests = digestsOf(
    foreign.map(([key]) => key),
    state,
  );
  const files = new Set(state.versions.flatMap(([key, digest]) => (digest === DIRECTORY ? [] : key)));
  const isBusy = hasRunningService(state);
  return foreign.flatMap(([key, digest]) =>
    digests.get(key) === digest || (isBusy && !files.has(key)) ? key : [],
  );
}
