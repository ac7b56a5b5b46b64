// Finds the copy for a path of a client, or creates one. Between reading the copies and saving one, nothing is awaited.
import { UPLOAD_ROOT } from "../../../contract/uploads/api.ts";
import { EngineError } from "../http/errors.ts";
import { type ClientPath, isChosen, KINDS, type Reason, UPLOAD_LABELS } from "./api.ts";
import { allCopies, copiesIn, copyAt, recordOf, type Store, saveCopies, saveCopy } from "./copies.ts";
import {
  absorbs,
  enclosing,
  isOfOneMachine,
  isSource,
  type Match,
  originOf,
  projectOf,
  rankOf,
  type Wanted,
  withOrigin,
} from "./matching.ts";
import type { PlacedCopy } from "./model.ts";
import {
  ambiguous,
  findInOtherCheckouts,
  findNamed,
  isOlder,
  labelsOf,
  namedBy,
  type OlderLocation,
  subpathOf,
  type Volumes,
  volumeName,
} from "./older-volumes.ts";

export interface Lookup extends Store {
  /** As of the start of the request. */
  readonly volumes: Volumes;
  readonly wanted: Wanted;
  readonly type: ClientPath["Kind"];
}

export interface Located extends Match {
  readonly isNew?: true;
}

/** Changes nothing. */
export function findCopy(lookup: Lookup): Match {
  const best = bestMatch(lookup);
  const older = findOlder(lookup, best);
  if (older === undefined && best !== undefined) checkProject(lookup, best);
  const found = older === undefined ? best : { copy: adopted(lookup, older), rest: "" };
  if (found === undefined)
    throw new EngineError(404, `none of your containers has mounted ${lookup.wanted.path}`);
  return found;
}

/** A command that replaces a copy or changes its kind must not guess among the copies of several projects. */
function checkProject(lookup: Lookup, best: Match): void {
  const { wanted } = lookup;
  const named = projectOf(wanted);
  const isNamed = named !== undefined && best.copy.origins.some(({ project }) => project === named);
  if (isNamed || isSource(best.copy)) return;
  const found = enclosing(allCopies(lookup), wanted).flatMap(({ copy, rest }) => {
    const project = copy.origins.findLast((origin) => origin.project)?.project;
    return rest === best.rest && !isSource(copy) && project ? [[project, copy.volume] as const] : [];
  });
  if (new Set(found.map(([project]) => project)).size > 1) throw ambiguous(wanted.path, found);
}

/** A small read-only file gets no copy of its own. */
export function findEnclosingCopy(lookup: Lookup): Match | undefined {
  const best = bestMatch(lookup);
  return best !== undefined && absorbs(best.copy, lookup.wanted.reason, originOf(lookup.wanted))
    ? best
    : undefined;
}

export async function ensureCopy(lookup: Lookup): Promise<Located> {
  const { wanted, volumes } = lookup;
  const best = bestMatch(lookup);
  const older = findOlder(lookup, best);
  if (older !== undefined) {
    const path = wanted.path.slice(0, wanted.path.length - older.rest.length);
    return await save(lookup, adopted(lookup, older), labelsOf({ ...originOf(wanted), path }));
  }
  if (best === undefined || (wanted.isPrivate && !isOfOneMachine(best.copy)))
    return await createVolume(lookup);
  const { copy, rest } = best;
  if (rest === "") return await reuse(lookup, copy);
  if (absorbs(copy, wanted.reason, originOf(wanted))) return { ...(await save(lookup, copy)), rest };
  // The containers that mount the outer copy see the new one at once, unless another project's is there.
  const subpath = copy.subpath + rest;
  if (copyAt(lookup, copy.volume, subpath)?.subpath !== copy.subpath) return await createVolume(lookup);
  const isInData = KINDS[copy.reason] === "data" && wanted.reason === "unknown";
  const reason = isInData ? "filled" : reasonFor(wanted, volumes.get(copy.volume)?.placed !== undefined);
  return await save(lookup, { volume: copy.volume, subpath, reason, origins: [originOf(wanted)] });
}

/** An earlier upload of the path may be out of date, so it must not become the seed of data. */
function reasonFor({ reason }: Wanted, hasUploads: boolean): Reason {
  return reason === "ignored" && hasUploads ? "unknown" : reason;
}

async function reuse(lookup: Lookup, copy: PlacedCopy): Promise<Located> {
  const { wanted, volumes } = lookup;
  const origin = originOf(wanted);
  if (wanted.reason === "chosen-source" && !isSource(copy)) {
    if (copy.origins.some(({ user }) => user !== wanted.user)) return await createVolume(lookup);
    const origins = copy.origins.filter(
      ({ machine, real }) => machine === wanted.machine && real === wanted.real,
    );
    return await save(lookup, {
      ...copy,
      reason: wanted.reason,
      origins: withOrigin({ ...copy, origins }, origin),
    });
  }
  const shared = enclosing(allCopies(lookup), wanted).find(
    (each) => each.rest === "" && !isSource(each.copy),
  );
  if (wanted.reason === "chosen-data" && isSource(copy) && shared !== undefined) {
    const others = copiesIn(lookup, copy.volume).filter(({ subpath }) => subpath !== copy.subpath);
    await Promise.all([saveCopies(lookup, copy.volume, others), reuse(lookup, shared.copy)]);
    return { copy: { ...shared.copy, reason: wanted.reason }, rest: "" };
  }
  const isRevised = isChosen(wanted.reason) || copy.reason === "read-only";
  const reason = isRevised ? reasonFor(wanted, volumes.get(copy.volume)?.placed !== undefined) : copy.reason;
  return await save(lookup, { ...copy, reason, origins: withOrigin(copy, origin) });
}

async function createVolume(lookup: Lookup): Promise<Located> {
  const { wanted, volumes, type } = lookup;
  const origin = originOf(wanted);
  let volume = volumeName(origin, type === "file");
  for (let count = 1; volumes.has(volume) || recordOf(lookup, volume) !== undefined; count++)
    volume = volumeName(origin, type === "file", [origin.machine, count]);
  const copy = {
    volume,
    subpath: UPLOAD_ROOT,
    reason: wanted.reason,
    origins: [origin],
    ...(wanted.isPrivate && { isPrivate: true as const }),
  };
  return {
    ...(await save(lookup, copy, { ...labelsOf(origin), [UPLOAD_LABELS.version]: "2" })),
    isNew: true,
  };
}

async function save(
  lookup: Lookup,
  copy: PlacedCopy,
  labels?: Readonly<Record<string, string>>,
): Promise<Located> {
  await saveCopy(lookup, copy, labels);
  return { copy, rest: "" };
}

function bestMatch(lookup: Lookup): Match | undefined {
  const { wanted } = lookup;
  const matches = enclosing(allCopies(lookup), wanted);
  const [best] = matches;
  if (best === undefined || isSource(best.copy)) return best;
  const ties = matches.filter(
    ({ copy, rest }) => rest === best.rest && rankOf(copy, wanted) === rankOf(best.copy, wanted),
  );
  if (ties.length === 1) return best;
  throw ambiguous(
    wanted.path,
    ties.map(({ copy }) => [copy.origins.findLast(({ project }) => project)?.project, copy.volume]),
  );
}

/** A place in an older volume that no copy has yet. The user's own comes before another member's copy: it has the user's data. */
function findOlder(lookup: Lookup, best: Match | undefined): OlderLocation | undefined {
  const { wanted, volumes, type } = lookup;
  const project = projectOf(wanted);
  const isFree = (found: OlderLocation) =>
    isOlder(found.volume) && copyAt(lookup, found.volume.name, subpathOf(found)) === undefined;
  function own(named: string | undefined): OlderLocation | undefined {
    const find = (isFile: boolean) =>
      findNamed(volumes, { ...wanted, project: named }, isFile, named === project && best === undefined);
    const [file, directory] = [type === "directory" ? undefined : find(true), find(false)];
    const found = type === "missing" && directory?.rest === "" ? directory : (file ?? directory);
    return found !== undefined && isFree(found) ? found : undefined;
  }
  const isSettled =
    best?.copy.origins[0]?.user === wanted.user &&
    best.copy.origins.some((origin) => origin.project === project);
  const mine = own(project);
  if (mine !== undefined) return isSettled && (best?.rest.length ?? 0) <= mine.rest.length ? undefined : mine;
  if (project === undefined || best?.rest === "") return undefined;
  const isNearer = ({ rest }: OlderLocation) => best === undefined || rest.length < best.rest.length;
  const others = isSource(wanted)
    ? []
    : findInOtherCheckouts(volumes, wanted).filter(isFree).filter(isNearer);
  if (others.length > 1)
    throw ambiguous(
      wanted.path,
      others.map(({ volume }) => [project, volume.name]),
    );
  const unlabeled = own(undefined);
  return (
    others[0] ??
    (unlabeled && namedBy(unlabeled.volume).project === undefined && isNearer(unlabeled)
      ? unlabeled
      : undefined)
  );
}

/** Containers may have written to an older volume, whatever this one's mount allows. */
function adopted({ wanted }: Lookup, older: OlderLocation): PlacedCopy {
  const { user, project, path: root } = namedBy(older.volume);
  const [origin, path] = [originOf(wanted), root + older.rest];
  const isSame = root === "" || (user === origin.user && path === origin.path && project === origin.project);
  const first = { user, machine: user === origin.user ? origin.machine : "", path, real: path, project };
  const reason = wanted.reason === "read-only" ? "unknown" : reasonFor(wanted, true);
  return {
    volume: older.volume.name,
    subpath: subpathOf(older),
    reason,
    origins: isSame ? [origin] : [first, origin],
  };
}
