// Finds the volume that stands for a path of a client. It depends on the user and the Compose project, but not on the
// client's machine, so the data outlasts a laptop or a CI runner.
import { createHash } from "node:crypto";
import { posix } from "node:path";
import { isAtOrBelow, UPLOAD_ROOT } from "../../../contract/uploads/api.ts";
import { isWithinAny } from "../../../contract/workload-policy/host-paths.ts";
import { agentsOfClient, ownHosts } from "../containers/client-machine.ts";
import { flag, honored, invalid, listOf, objectOf, text } from "../containers/request/decode.ts";
import { EngineError } from "../http/errors.ts";
import type { Call, Reply } from "../http/route.ts";
import type { Volume } from "../volumes/model.ts";
import { type ClientPath, type Resolution, type ResolveRequest, UPLOAD_LABELS } from "./api.ts";

const REQUEST = objectOf({
  Project: honored(text),
  ProjectDirectory: honored(text),
  Paths: honored(listOf(objectOf({ Source: honored(text), Kind: honored(text) }))),
  MustExist: honored(flag),
});
const NAME_PART_CHARACTERS_MAX = 40;
const PATH_CHARACTERS_MAX = 4_096;
const PATHS_MAX = 1_000;

interface Scope extends Omit<ResolveRequest, "Paths"> {
  readonly user: string;
  readonly volumes: Map<string, Volume>;
}

export async function resolvePaths(call: Call): Promise<Reply> {
  const { engine, caller } = call;
  const request = REQUEST.decode(await call.json(), "", () => undefined) as Partial<ResolveRequest>;
  const { Paths = [] } = request;
  const isValid = ({ Source = "" }: ClientPath) =>
    Source.length <= PATH_CHARACTERS_MAX && Source === posix.resolve("/", Source);
  if (Paths.length > PATHS_MAX || !Paths.every(isValid))
    throw invalid(`Paths must be at most ${PATHS_MAX} absolute and normalized paths`);
  const volumes = new Map((await engine.volumes.list(caller)).map((volume) => [volume.name, volume]));
  const scope = { ...request, user: caller.principal ?? "", volumes };
  const resolved = new Map<ClientPath, Resolution>();
  // A directory comes before those inside it, which then share its volume.
  for (const path of Paths.toSorted((a, b) => a.Source.length - b.Source.length))
    resolved.set(path, await resolvePath(call, scope, path));
  return { status: 200, body: Paths.map((path) => resolved.get(path)) };
}

async function resolvePath(call: Call, scope: Scope, path: ClientPath): Promise<Resolution> {
  const { Source, Kind } = path;
  if (!scope.MustExist && (await isOnAgent(call, scope, path))) return { IsOnAgent: true };
  if (Kind === "secret") return {};
  const isFile = Kind === "file";
  const found = findVolume(scope, Source, isFile) ?? (scope.MustExist && findVolume(scope, Source, !isFile));
  if (found) return found;
  if (scope.MustExist) throw new EngineError(404, `none of your containers has mounted ${Source}`);
  const root = isFile ? Source : rootOf(scope, Source);
  const inner = [...scope.volumes.values()].find(
    (volume) => isAtOrBelow(pathOf(volume), root) && volume.name === nameOf(scope, pathOf(volume), false),
  );
  const { path: pathLabel, project, user } = UPLOAD_LABELS;
  const labels = { [pathLabel]: root, [project]: scope.Project ?? "", [user]: scope.user };
  const name = nameOf(scope, root, isFile);
  call.engine.checkRoom(call.caller.namespace);
  scope.volumes.set(name, await call.engine.volumes.ensure(call.caller, { name, labels, options: {} }));
  const Warning =
    !isFile &&
    inner &&
    `${pathOf(inner)} was mounted earlier and has its own volume, ${inner.name}. Containers that mount ${root} do not see the files that were written there`;
  return { ...locationOf(name, root, Source), IsNew: true, ...(Warning && { Warning }) };
}

/** A path that worked as the agent's before there was a proxy keeps that meaning, where the user can have intended it. */
async function isOnAgent(
  { engine, caller }: Call,
  scope: Scope,
  { Source, Kind }: ClientPath,
): Promise<boolean> {
  const allowed = engine.namespaces.current.policies.get(caller.namespace)?.hostMounts ?? ["/"];
  const named = allowed.filter((directory) => directory !== "/");
  if (isWithinAny(named, Source)) return true;
  if (named.length === allowed.length) return false;
  if (agentsOfClient(await engine.agents.list(), caller.address, ownHosts()).length > 0) return true;
  return Kind === "missing" && !isInProject(scope, Source);
}

function isInProject({ ProjectDirectory }: Scope, path: string): boolean {
  return ProjectDirectory !== undefined && path.startsWith(`${ProjectDirectory}/`);
}

/** `./data` and `./data/uploads` share a volume, whichever of their containers is created first. */
function rootOf(scope: Scope, path: string): string {
  const end = isInProject(scope, path) ? path.indexOf("/", `${scope.ProjectDirectory}/`.length) : -1;
  return end < 0 ? path : path.slice(0, end);
}

/** Takes the nearest directory that has a volume. A request without a project also finds that of the user's only project. */
function findVolume(scope: Scope, path: string, isFile: boolean): Resolution | undefined {
  const all = scope.Project === undefined ? [...scope.volumes.values()] : [];
  for (let root = path; root !== "/"; root = isFile ? "/" : posix.dirname(root)) {
    const name = nameOf(scope, root, isFile);
    if (scope.volumes.has(name)) return locationOf(name, root, path);
    const projects = all
      .filter((each) => pathOf(each) === root)
      .filter((each) => each.name === nameOf({ ...scope, Project: projectOf(each) }, root, isFile));
    const [only, other] = projects;
    if (only !== undefined && other === undefined) return locationOf(only.name, root, path);
    if (only !== undefined && scope.MustExist)
      throw invalid(
        `the projects ${projects.map(projectOf).join(", ")} have mounted ${root}: choose one with --project`,
      );
  }
  return undefined;
}

function pathOf({ labels }: Volume): string {
  return labels[UPLOAD_LABELS.path] ?? "";
}

function projectOf({ labels }: Volume): string {
  return labels[UPLOAD_LABELS.project] ?? "";
}

function locationOf(Volume: string, root: string, path: string): Resolution {
  return { Volume, Subpath: UPLOAD_ROOT + path.slice(root.length) };
}

function nameOf({ user, Project = "" }: Scope, root: string, isFile: boolean): string {
  const hash = createHash("sha256").update(JSON.stringify([user, Project, root, isFile]));
  const parts = ["upload", Project, posix.basename(root), hash.digest("hex").slice(0, 12)];
  return parts
    .map((part) => part.replaceAll(/[^\w.-]/g, "").slice(0, NAME_PART_CHARACTERS_MAX))
    .filter((part) => part !== "")
    .join("_");
}
