// Decides how each bind mount of a container or a service reaches the cluster.
import { stat } from "node:fs/promises";
import { posix } from "node:path";
import { isAtOrBelow, isUploadPath } from "../../../../contract/uploads/api.ts";
import { SECRET_FILE_BYTES_MAX, SECRET_FILES_BYTES_MAX } from "../../../../contract/uploads/limits.ts";
import { invalid } from "../../../../frameworks/docker/http/errors.ts";
import {
  type ClientPath,
  KINDS,
  type Reason,
  type Resolution,
  type ResolveRequest,
  UPLOAD_ROUTES,
  type UploadedMount,
} from "../../../../frameworks/docker/uploads/api.ts";
import { TIME_FILES, TIMEZONE } from "../../../../frameworks/docker/uploads/system-paths.ts";
import { ifMissing } from "../../../../kernel/errors.ts";
import { pushAll } from "../../../../kernel/lists.ts";
import { directLength, type LocalBind, resolveLinks } from "./binds.ts";
import { hasTaskChanges, isUsedByServices } from "./copies/data.ts";
import { readIgnoreList } from "./copies/ignore.ts";
import { observe } from "./copies/observe.ts";
import { readState } from "./copies/send.ts";
import { describeNewData, type Notice, nameKeys } from "./copies/warnings.ts";
import { guessProject, type ProjectScope } from "./project.ts";
import { canReturn } from "./round-trip/begin.ts";
import { readSecretFile } from "./secret-files.ts";
import { type SecretUpload, uploadError, type VolumeUpload } from "./upload.ts";
import type { Upstream } from "./upstream.ts";
import type { Workstation } from "./workstation.ts";

export interface Plan {
  readonly mounts: UploadedMount[];
  readonly volumes: VolumeUpload[];
  readonly secrets: Omit<SecretUpload, "container">[];
  readonly notices: Notice[];
  /** The binds that are uploaded. The others are paths on the agent. */
  readonly binds: LocalBind[];
  readonly newVolumes: string[];
}

export interface Scope extends ProjectScope {
  /** A service has no secret files. Its secrets are Swarm's own. */
  readonly service?: string;
  readonly isForeground?: boolean;
}

interface Observed extends LocalBind {
  readonly kind: ClientPath["Kind"];
  readonly reason: Reason;
}

/** A path whose output stays in the cluster is planned as for a detached container. */
export async function planWithOutputs(
  workstation: Workstation,
  binds: readonly LocalBind[],
  scope: Scope,
): Promise<Plan> {
  const first = await planMounts(workstation, binds, scope);
  const staying: VolumeUpload[] = [];
  const notices: Notice[] = [];
  for (const upload of first.volumes) {
    const isAffected = binds.some(
      ({ isOutput, real }) => isOutput && (isAtOrBelow(real, upload.real) || isAtOrBelow(upload.real, real)),
    );
    if (!isAffected) continue;
    const state = await readState(workstation, upload);
    if (state === undefined || !canReturn(upload, state, true)) staying.push(upload);
    else if (isUsedByServices(state) && hasTaskChanges(state)) {
      const paths = nameKeys(upload, [...state.modified, ...state.added]);
      const text = `What other containers have written stays in the volume ${upload.volume}: ${paths}. While they run, so do this container's changes there`;
      notices.push({ text });
    }
  }
  if (staying.length === 0) return { ...first, notices: [...first.notices, ...notices] };
  const revised = binds.map((bind) =>
    staying.some(({ real }) => isAtOrBelow(bind.real, real)) ? { ...bind, isOutput: false } : bind,
  );
  const plan = await planMounts(workstation, revised, scope);
  pushAll(plan.newVolumes, first.newVolumes);
  pushAll(plan.notices, notices);
  for (const { source, volume } of staying) plan.notices.push(describeNewData(source, volume));
  return plan;
}

export async function planMounts(
  workstation: Workstation,
  binds: readonly LocalBind[],
  { service, isForeground: _, ...given }: Scope,
): Promise<Plan> {
  const { upstream, machine } = workstation;
  const kinds = kindsOf(binds, service === undefined);
  const observed = await Promise.all(
    binds.map(async (bind): Promise<Observed> => {
      const isMirrored = bind.isReadOnly || bind.isOutput === true;
      const reason = isCertain(bind) && bind.isReadOnly ? "read-only" : await observe(bind.real, isMirrored);
      return { ...bind, kind: kinds.get(bind) ?? "missing", reason };
    }),
  );
  const Paths = await Promise.all(
    observed.map(async ({ source, real, target, kind, reason }): Promise<ClientPath> => {
      const Slot = service && `${service}:${target}`;
      return {
        Source: source,
        Kind: kind,
        Real: real,
        Direct: await directLength(source),
        Reason: reason,
        Slot,
      };
    }),
  );
  const guesses =
    given.Project === undefined ? await Promise.all(binds.map(({ source }) => guessProject(source))) : [];
  const resolutions = await resolve(upstream, {
    Machine: machine,
    ...given,
    ...guesses.find(Boolean),
    Paths,
  });
  const newVolumes = resolutions.flatMap(({ IsNew, Volume = "" }) => (IsNew ? Volume : []));
  const plan: Plan = { mounts: [], volumes: [], secrets: [], notices: [], binds: [], newVolumes };
  try {
    for (const [at, bind] of observed.entries())
      await addBind(workstation, plan, { ...given, ...(service && { service }) }, bind, resolutions[at]);
  } catch (error) {
    await removeNewVolumes(upstream, plan);
    throw error;
  }
  return plan;
}

/** The cluster keeps a volume that another container has begun to use. */
export async function removeNewVolumes(upstream: Upstream, { newVolumes }: Plan): Promise<void> {
  for (const volume of newVolumes) await upstream.json("DELETE", `/volumes/${volume}`).catch(() => undefined);
}

async function addBind(
  workstation: Workstation,
  plan: Plan,
  scope: Scope,
  bind: Observed,
  resolution: Resolution | undefined,
): Promise<void> {
  if (resolution === undefined || resolution.IsOnAgent) return;
  const { source, real, stats, kind, mustExist, isReadOnly } = bind;
  if (stats === undefined && mustExist && kind !== "secret")
    throw invalid(`invalid mount config for type "bind": bind source path does not exist: ${source}`);
  try {
    if (kind === "secret" && !(await isWrittenElsewhere(workstation, bind, resolution)))
      addSecret(plan, bind);
    else await addVolume(plan, bind, resolution);
  } catch (error) {
    throw uploadError(source, error);
  }
  plan.binds.push(bind);
  if (scope.service === undefined && isReadOnly && mustExist && kind === "file")
    plan.notices.push({ text: `${source} is too large to be stored encrypted, so it is in a volume` });
  if (await leavesProject(bind, scope.ProjectDirectory))
    plan.notices.push({ text: `${source} is a symbolic link: uploading ${real}` });
}

/** Whether a small read-only file is part of a copy in which containers may have another version of it, such as a database. */
async function isWrittenElsewhere(
  workstation: Workstation,
  bind: LocalBind,
  { Volume: volume, Subpath: subpath, Reason, Root }: Resolution,
): Promise<boolean> {
  if (volume === undefined || subpath === undefined || Reason === undefined || isCertain(bind)) return false;
  if (KINDS[Reason] === "data") return true;
  if (Root !== undefined && readIgnoreList(Root).ignores(bind.real.slice(Root.length + 1), false))
    return false;
  const state = KINDS[Reason] === "source" ? await readState(workstation, { volume, subpath }) : undefined;
  return KINDS[Reason] === "undecided" || (state !== undefined && hasTaskChanges(state));
}

async function leavesProject({ source, real }: LocalBind, directory: string | undefined): Promise<boolean> {
  return (
    directory !== undefined &&
    isAtOrBelow(source, directory) &&
    !isAtOrBelow(real, await resolveLinks(directory))
  );
}

/** Compose sends a secret as a read-only bind mount with any target, so every small read-only file is treated as one. */
function kindsOf(
  binds: readonly LocalBind[],
  hasSecretFiles: boolean,
): ReadonlyMap<LocalBind, ClientPath["Kind"]> {
  const kinds = new Map<LocalBind, ClientPath["Kind"]>();
  const sizeOf = (bind: LocalBind) => (isCertain(bind) ? 0 : (bind.stats?.size ?? 0));
  let total = 0;
  for (const bind of binds.toSorted((a, b) => sizeOf(a) - sizeOf(b))) {
    const { source, stats } = bind;
    const isReadOnly = hasSecretFiles && bind.isReadOnly;
    if (TIME_FILES.includes(source)) kinds.set(bind, "secret");
    else if (stats?.isFile() !== true) kinds.set(bind, stats === undefined ? "missing" : "directory");
    else {
      const fits = stats.size <= SECRET_FILE_BYTES_MAX && total + stats.size <= SECRET_FILES_BYTES_MAX;
      if (isReadOnly && isCertain(bind) && !fits) throw uploadError(source, TOO_LARGE);
      if (isReadOnly && fits) total += stats.size;
      kinds.set(bind, isReadOnly && fits ? "secret" : "file");
    }
  }
  return kinds;
}

function isCertain({ target }: LocalBind): boolean {
  return posix.dirname(target) === "/run/secrets";
}

const TOO_LARGE = new Error(
  `a secret may have ${SECRET_FILE_BYTES_MAX / 1024} KiB (SECRET_FILE_BYTES_MAX), and those of one container ${SECRET_FILES_BYTES_MAX / 1024} KiB`,
);

function resolve(upstream: Upstream, json: ResolveRequest): Promise<readonly Resolution[]> {
  return upstream.json<readonly Resolution[]>("POST", UPLOAD_ROUTES.resolve, { json });
}

function addSecret(plan: Plan, { source, real, target, stats }: LocalBind): void {
  if (source === TIMEZONE && stats?.isFile() !== true) {
    const Data = Buffer.from(`${new Intl.DateTimeFormat().resolvedOptions().timeZone}\n`).toString("base64");
    plan.mounts.push({ Source: source, Target: target, Data, Mode: 0o644 });
    return;
  }
  plan.mounts.push({ Source: source, ...readSecretFile(real, target) });
  plan.secrets.push({ source, real, target });
}

async function addVolume(plan: Plan, bind: Observed, resolution: Resolution): Promise<void> {
  const { source, target, stats, isReadOnly } = bind;
  const { Volume = "", Subpath = "", IsNew, Warning, Reason: reason = bind.reason, Nested = [] } = resolution;
  const { Root = bind.real } = KINDS[reason] === "source" ? {} : resolution;
  if (!isUploadPath(Subpath) || !isAtOrBelow(bind.real, Root))
    throw new Error("the cluster's response names no volume");
  const own = bind.real.slice(Root.length);
  const isFile = stats?.isFile() === true;
  plan.mounts.push({ Source: source, Target: target, Volume, Subpath, IsFile: isFile });
  const below = (rest: string, paths: readonly string[]) =>
    paths.flatMap((path) => (path.startsWith(`${rest}/`) ? path.slice(rest.length + 1) : []));
  const hidden = bind.hidden.map((path) => `${own}/${path}`);
  const rests = Nested.map(({ Rest }) => Rest);
  const uploadAt = (rest: string) => ({ hidden: below(rest, hidden), nested: below(rest, rests) });
  plan.volumes.push({
    source: own === "" ? source : Root,
    real: Root,
    volume: Volume,
    subpath: Subpath.slice(0, Subpath.length - own.length),
    isFile: isFile && own === "",
    ...uploadAt(""),
    mounted: own.slice(1) || undefined,
    reason,
  });
  for (const { Volume: volume, Subpath: subpath, Rest, Reason, NeedsMount } of isFile ? [] : Nested) {
    const real = Root + Rest;
    if (
      !Rest.startsWith(`${own}/`) ||
      hidden.some((path) => isAtOrBelow(Rest, path)) ||
      (await resolveLinks(real)) !== real
    )
      continue;
    const found = await stat(real).catch(ifMissing);
    if (found === undefined && KINDS[Reason] === "source") continue;
    const rest = Rest.slice(own.length);
    const IsFile = found?.isFile() === true;
    if (NeedsMount)
      plan.mounts.push({
        Source: source + rest,
        Target: target + rest,
        Volume: volume,
        Subpath: subpath,
        IsFile,
        Within: target,
      });
    plan.volumes.push({
      source: source + rest,
      real,
      volume,
      subpath,
      isFile: IsFile,
      ...uploadAt(Rest),
      reason: Reason,
    });
  }
  if (IsNew && !isReadOnly && KINDS[reason] !== "source") plan.notices.push(describeNewData(source, Volume));
  if (Warning !== undefined) plan.notices.push({ text: Warning });
}
