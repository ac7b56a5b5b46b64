// Tells a client where each of its paths is in the cluster.
import { posix } from "node:path";
import { isWithinAny } from "../../../contract/workload-policy/host-paths.ts";
import { shellWord } from "../../../kernel/text/shell-word.ts";
import { agentsOfClient, ownHosts } from "../containers/client-machine.ts";
import { flag, honored, integer, listOf, objectOf, text } from "../containers/request/decode.ts";
import { invalid } from "../http/errors.ts";
import type { Call, Reply } from "../http/route.ts";
import { mayHaveChanges } from "./agent-requests.ts";
import { type ClientPath, isChosen, KINDS, type Resolution, type ResolveRequest } from "./api.ts";
import { allCopies } from "./copies.ts";
import { RELATED_COPIES_MAX } from "./limits.ts";
import { ensureCopy, findCopy, findEnclosingCopy, type Located } from "./locate.ts";
import type { Lookup } from "./lookup.ts";
import { enclosing, isSource, placesOf, projectOf, type Wanted } from "./matching.ts";
import type { PlacedCopy } from "./model.ts";
import { absorbInnerCopies, nestedCopies } from "./nesting.ts";

const PATH = objectOf({
  Source: honored(text),
  Kind: honored(text),
  Real: honored(text),
  Direct: honored(integer),
  Reason: honored(text),
  Slot: honored(text),
  IsPrivate: honored(flag),
});
const REQUEST = objectOf({
  Machine: honored(text),
  Project: honored(text),
  ProjectDirectory: honored(text),
  NearProject: honored(text),
  NearDirectory: honored(text),
  Paths: honored(listOf(PATH)),
  MustExist: honored(flag),
});
const TEXT_CHARACTERS_MAX = 4_096;
const PATHS_MAX = 1_000;

export async function resolvePaths(call: Call): Promise<Reply> {
  const { engine, caller } = call;
  const request = REQUEST.decode(await call.json(), "", () => undefined) as Partial<ResolveRequest>;
  const { Paths = [], MustExist = false } = request;
  if (request.Machine === undefined)
    throw invalid("Machine is missing: upgrade the tepui CLI, and run tepui docker context again");
  if (Paths.length > PATHS_MAX) throw invalid(`Paths must be at most ${PATHS_MAX}`);
  const volumes = new Map((await engine.volumes.list(caller)).map((volume) => [volume.name, volume]));
  const lookups = Paths.map(
    (path): Lookup => ({ engine, caller, volumes, type: path.Kind, wanted: wantedOf(call, request, path) }),
  );
  const resolutions = new Map<Lookup, Resolution>();
  const located = new Map<Lookup, Located>();
  // A directory comes before the paths in it.
  for (const lookup of lookups.toSorted((a, b) => a.wanted.real.length - b.wanted.real.length)) {
    const isLookup = MustExist || isChosen(lookup.wanted.reason);
    if (!isLookup && (await isOnAgent(lookup))) resolutions.set(lookup, { IsOnAgent: true });
    else {
      const found = MustExist ? findCopy(lookup) : await locate(lookup);
      if (found !== undefined) located.set(lookup, found);
    }
  }
  for (const [lookup, found] of located) resolutions.set(lookup, await describe(lookup, found));
  return { status: 200, body: lookups.map((lookup) => resolutions.get(lookup) ?? {}) };
}

function wantedOf({ caller }: Call, request: Partial<ResolveRequest>, path: ClientPath): Wanted {
  const { Machine: machine = "", NearProject, NearDirectory } = request;
  const { Project: project = NearProject, ProjectDirectory: directory = NearDirectory } = request;
  const isGuessed = request.Project === undefined && NearProject !== undefined;
  const { Source = "", Real = Source, Direct = 0, Reason = "unknown", Slot: slot } = path;
  if (![Source, Real].every((each) => each === posix.resolve("/", each)))
    throw invalid("Paths must be absolute and normalized");
  if (!Object.hasOwn(KINDS, Reason)) throw invalid("a path has an unknown Reason");
  if (
    [Source, Real, machine, project, directory, slot].some((each = "") => each.length > TEXT_CHARACTERS_MAX)
  )
    throw invalid(`a path or a name has more than ${TEXT_CHARACTERS_MAX} characters`);
  const user = caller.principal ?? "";
  return {
    user,
    machine,
    project,
    directory,
    isGuessed,
    isPrivate: path.IsPrivate === true,
    slot,
    path: Source,
    real: Real,
    direct: Direct,
    reason: Reason,
  };
}

async function locate(lookup: Lookup): Promise<Located | undefined> {
  if (lookup.type === "secret") return findEnclosingCopy(lookup);
  const found = await ensureCopy(lookup);
  if (lookup.type !== "file") await absorbInnerCopies(lookup, found.copy);
  return found;
}

async function describe(lookup: Lookup, found: Located): Promise<Resolution> {
  const { wanted } = lookup;
  const { copy, rest, isNew } = found;
  const rootOf = (path: string) => path.slice(0, path.length - rest.length);
  const isOwnRoot = copy.origins.some(
    ({ user, real }) => user === wanted.user && real + rest === wanted.real,
  );
  // Data is uploaded as a whole, and a secret is compared with the ignore list of its directory.
  const hasRoot = rest !== "" && isOwnRoot && (!isSource(copy) || lookup.type === "secret");
  const atRoot = { ...lookup, wanted: { ...wanted, path: rootOf(wanted.path), real: rootOf(wanted.real) } };
  const { nested, warnings } = hasRoot
    ? nestedCopies(atRoot, { copy, rest: "" })
    : nestedCopies(lookup, found);
  const Warning = [
    ...warnings,
    ...describeOrigin(lookup, copy),
    ...(await describeOthers(lookup, found)),
  ].join(". ");
  return {
    Volume: copy.volume,
    Subpath: copy.subpath + rest,
    Reason: copy.reason,
    Nested: nested,
    ...(isNew && { IsNew: true }),
    ...(hasRoot && { Root: atRoot.wanted.real }),
    ...(copy.origins.some(({ user }) => user !== wanted.user) && { IsShared: true }),
    ...(Warning !== "" && { Warning }),
  };
}

/** For a copy that was found by less than its project and its path in that. */
function describeOrigin({ wanted }: Lookup, { origins: [first], volume }: PlacedCopy): readonly string[] {
  const isLoose =
    first?.project !== undefined &&
    first.directory === undefined &&
    posix.basename(first.path) === posix.basename(wanted.path);
  return isLoose && first.path !== wanted.path
    ? [`${wanted.path} is the project's copy of ${first.path}, in the volume ${volume}`]
    : [];
}

/** Names the other copies in which the user might expect the path's data to be. */
async function describeOthers(
  lookup: Lookup,
  { copy: own, rest, isNew }: Located,
): Promise<readonly string[]> {
  const { engine, volumes, wanted } = lookup;
  if (rest !== "" || wanted.reason === "read-only") return [];
  const all = allCopies(lookup).filter(({ volume }) => volume !== own.volume);
  const project = projectOf(wanted);
  const isRelated = ({ origins }: PlacedCopy) =>
    origins.some(
      (origin) =>
        (origin.user === wanted.user && origin.real === wanted.real) ||
        (project !== undefined &&
          origin.project === project &&
          placesOf(origin, wanted).includes(wanted.path)),
    );
  const duplicates = enclosing(all, wanted).flatMap((each) =>
    each.rest === "" && !isSource(each.copy) ? each.copy : [],
  );
  // The containers of a project may have last run with the private copy of another member.
  const others = all.filter((copy) => copy.isPrivate && project !== undefined && isRelated(copy));
  const warnings: string[] = [];
  for (const copy of (isNew ? all.filter(isRelated) : [...duplicates, ...others]).slice(
    0,
    RELATED_COPIES_MAX,
  )) {
    if (!(await mayHaveChanges(engine, volumes.get(copy.volume)?.placed, copy.subpath))) continue;
    const [{ user = "", path = "" } = {}] = copy.origins;
    const owner = user || "their owner";
    // As data, the other copy would take the place of this source, and ignore its edits.
    const advice = isSource(wanted)
      ? `To get them, ${user === wanted.user ? "run" : `${owner} can run`}: tepui docker download ${shellWord(path)} DEST`
      : `If they are the project's data, ${owner} can run: tepui docker mounts ${shellWord(path)} --kind data`;
    const remedy = isSource(copy) ? `. ${advice}` : "";
    warnings.push(
      `${wanted.path} has another copy in the volume ${copy.volume}, with files of containers that this one does not get${remedy}`,
    );
  }
  return warnings;
}

interface PathLookup extends Pick<Lookup, "engine" | "caller" | "type"> {
  readonly wanted: Partial<Wanted> & Pick<Wanted, "path">;
}

/** A path that worked as the agent's before there was a proxy keeps that meaning, where the user can have intended it. */
export async function isOnAgent({ engine, caller, wanted, type }: PathLookup): Promise<boolean> {
  const allowed = engine.namespaces.current.policies.get(caller.namespace)?.hostMounts ?? ["/"];
  const named = allowed.filter((directory) => directory !== "/");
  if (isWithinAny(named, wanted.path)) return true;
  if (named.length === allowed.length) return false;
  if (agentsOfClient(await engine.agents.list(), caller.address, ownHosts()).length > 0) return true;
  const isInProject =
    !wanted.isGuessed && wanted.directory !== undefined && wanted.path.startsWith(`${wanted.directory}/`);
  return type === "missing" && !isInProject;
}
