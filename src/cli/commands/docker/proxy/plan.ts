// Decides how each bind mount of a create request reaches the cluster.
import type { IncomingMessage } from "node:http";
import { posix } from "node:path";
import { isAtOrBelow, isUploadPath } from "../../../../contract/uploads/api.ts";
import { SECRET_FILE_BYTES_MAX, SECRET_FILES_BYTES_MAX } from "../../../../contract/uploads/limits.ts";
import { EngineError } from "../../../../frameworks/docker/http/errors.ts";
import {
  type ClientPath,
  type Resolution,
  type ResolveRequest,
  UPLOAD_ROUTES,
  type UploadedMount,
} from "../../../../frameworks/docker/uploads/api.ts";
import { type LocalBind, resolveLinks } from "./binds.ts";
import { type Call, send } from "./forward.ts";
import { compare, readSecretFile, type SecretUpload, uploadError, type VolumeUpload } from "./upload.ts";
import type { Upstream } from "./upstream.ts";
import { describeAbsent, describeKept, describeNewVolume, looksLikeFile } from "./warnings.ts";

export interface Plan {
  readonly mounts: UploadedMount[];
  readonly volumes: VolumeUpload[];
  readonly secrets: Omit<SecretUpload, "container">[];
  readonly warnings: string[];
}

const TIMEZONE = "/etc/timezone";
/** The container gets the time zone of this machine, as it would from a local Docker. */
export const TIME_FILES = ["/etc/localtime", TIMEZONE];

export interface Scope extends Pick<ResolveRequest, "Project" | "ProjectDirectory"> {
  /** A service has none. Its secrets are Swarm's own. */
  readonly hasSecretFiles: boolean;
}

/**
 * Plans the uploads, and sends the request with the body that `bodyOf` returns. A request that is refused leaves no new
 * volume behind. Compose creates containers concurrently, and one's directory may lie in that of another, so requests queue.
 */
export function sendWithUploads(
  call: Call,
  binds: readonly LocalBind[],
  scope: Scope,
  bodyOf: (plan: Plan) => Uint8Array | Promise<Uint8Array>,
): Promise<{ readonly plan: Plan; readonly received: IncomingMessage }> {
  const { upstream, planning } = call;
  const { Project, ProjectDirectory, hasSecretFiles } = scope;
  return planning.run(async () => {
    const kinds = kindsOf(binds, hasSecretFiles);
    const Paths = binds.map((bind) => ({ Source: bind.source, Kind: kinds.get(bind) ?? "missing" }));
    const resolutions = await resolve(upstream, { Project, ProjectDirectory, Paths });
    const plan: Plan = { mounts: [], volumes: [], secrets: [], warnings: [] };
    let body: Uint8Array;
    try {
      for (const [at, bind] of binds.entries())
        await addBind(upstream, plan, scope, { ...bind, kind: kinds.get(bind) }, resolutions[at]);
      body = await bodyOf(plan);
    } catch (error) {
      await removeNewVolumes(upstream, resolutions);
      throw error;
    }
    const received = await send(call, body);
    if (!isSuccess(received)) await removeNewVolumes(upstream, resolutions);
    return { plan, received };
  });
}

export function isSuccess({ statusCode }: IncomingMessage): boolean {
  return statusCode === 200 || statusCode === 201;
}

async function addBind(
  upstream: Upstream,
  plan: Plan,
  { hasSecretFiles, ProjectDirectory }: Scope,
  bind: LocalBind & { readonly kind: ClientPath["Kind"] | undefined },
  resolution: Resolution | undefined,
): Promise<void> {
  if (resolution === undefined || resolution.IsOnAgent) return;
  const isSecret = bind.kind === "secret";
  if (bind.stats === undefined && bind.mustExist && !isSecret)
    throw new EngineError(
      400,
      `invalid mount config for type "bind": bind source path does not exist: ${bind.source}`,
    );
  await (isSecret
    ? addSecret(plan, bind)
    : addVolume(upstream, plan, bind, resolution, !hasSecretFiles)
  ).catch((error: unknown) => Promise.reject(uploadError(bind.source, error)));
  if (hasSecretFiles && bind.isReadOnly && bind.mustExist && bind.kind === "file")
    plan.warnings.push(`${bind.source} is too large to be stored encrypted, so it is in a volume`);
  if (await leavesProject(bind, ProjectDirectory))
    plan.warnings.push(`${bind.source} is a symbolic link: uploading ${bind.real}`);
}

/** The cluster keeps a volume that another container has begun to use. */
async function removeNewVolumes(upstream: Upstream, resolutions: readonly Resolution[]): Promise<void> {
  for (const { IsNew, Volume } of resolutions)
    if (IsNew) await upstream.json("DELETE", `/volumes/${Volume}`).catch(() => undefined);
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
  const isCertain = ({ target }: LocalBind) => posix.dirname(target) === "/run/secrets";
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

const TOO_LARGE = new Error(
  `a secret may have ${SECRET_FILE_BYTES_MAX / 1024} KiB (SECRET_FILE_BYTES_MAX), and those of one container ${SECRET_FILES_BYTES_MAX / 1024} KiB`,
);

/** A cluster of an earlier release takes every path for the agent's. */
function resolve(upstream: Upstream, json: ResolveRequest): Promise<readonly Resolution[]> {
  return upstream
    .json<readonly Resolution[]>("POST", UPLOAD_ROUTES.resolve, { json })
    .catch((error: unknown) => {
      if (error instanceof EngineError && error.status === 404) return [];
      throw error;
    });
}

async function addSecret(plan: Plan, { source, real, target, stats }: LocalBind): Promise<void> {
  if (source === TIMEZONE && stats?.isFile() !== true) {
    const Data = Buffer.from(`${new Intl.DateTimeFormat().resolvedOptions().timeZone}\n`).toString("base64");
    return void plan.mounts.push({ Source: source, Target: target, Data, Mode: 0o644 });
  }
  const file = await readSecretFile(real, target);
  if (file === undefined) throw new Error("it does not exist");
  plan.mounts.push({ Source: source, ...file });
  plan.secrets.push({ source, real, target });
}

/** Scans the path, so that a limit or an unreadable directory is reported before anything is created. */
async function addVolume(
  upstream: Upstream,
  plan: Plan,
  bind: LocalBind,
  resolution: Resolution,
  isService: boolean,
): Promise<void> {
  const { source, real, target, stats, hidden, isReadOnly } = bind;
  const { Volume = "", Subpath = "", IsNew, Warning } = resolution;
  if (!isUploadPath(Subpath)) throw new Error("the cluster's response names no volume");
  const isFile = stats?.isFile() === true;
  const upload = { source, real, volume: Volume, subpath: Subpath, isFile, hidden };
  const { state } = await compare(upstream, upload);
  // The CLI prints no warnings for a new service. Swarm would reject the tasks, also for a directory.
  if (isService && stats === undefined && !state.hasFiles && looksLikeFile(source))
    throw new Error("it does not exist, and would be mounted as an empty directory. Create it first");
  plan.mounts.push({ Source: source, Target: target, Volume, Subpath, IsFile: isFile });
  plan.volumes.push(upload);
  const absent = await describeAbsent(upstream, bind, upload, state);
  const notice = absent ?? (IsNew && !isReadOnly ? describeNewVolume(upload) : undefined);
  for (const warning of [notice, Warning, describeKept(upload, state)])
    if (warning !== undefined) plan.warnings.push(warning);
}
