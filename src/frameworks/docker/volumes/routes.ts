// The Engine API's routes for volumes.
import { namePatterns } from "../containers/name-patterns.ts";
import { type Caller, visibleTo } from "../http/caller.ts";
import { EngineError, invalid } from "../http/errors.ts";
import { booleanParam, filtersParam } from "../http/query.ts";
import type { Call, Reply, Route } from "../http/route.ts";
import { UPLOAD_LABELS } from "../uploads/api.ts";
import { collectMirror } from "../uploads/collect.ts";
import { driverOf, redactOptions, type Volume } from "./model.ts";
import { parseVolumeRequest } from "./request.ts";
import { isAnonymous } from "./volumes.ts";

export const volumeRoutes: readonly Route[] = [
  { method: "GET", path: "/volumes", access: "view", handle: list },
  { method: "POST", path: "/volumes/create", access: "change", addsData: true, handle: create },
  { method: "POST", path: "/volumes/prune", access: "change", handle: prune },
  { method: "GET", path: "/volumes/:name+", access: "view", handle: inspect },
  { method: "PUT", path: "/volumes/:name+", access: "change", handle: update },
  { method: "DELETE", path: "/volumes/:name+", access: "change", handle: remove },
];

export function volumeView(volume: Volume, caller: Caller) {
  const { name, labels, options, createdAt, placed } = volume;
  const orNull = (map: object) => (Object.keys(map).length === 0 ? null : map);
  return {
    CreatedAt: new Date(createdAt).toISOString().replace(/\.\d+Z$/, "Z"),
    Driver: driverOf(volume),
    Labels: orNull(labels),
    // Relative to the agent's work directory.
    Mountpoint: placed?.path ?? "",
    Name: name,
    Options: orNull(caller.isRedacted ? redactOptions(options) : visibleTo(caller, options)),
    Scope: "local",
    ...(placed && {
      Status: { Agent: placed.hostname, State: placed.status, Reason: placed.reason ?? placed.waitsFor },
    }),
  };
}

function danglingTest({ engine, caller }: Call): (volume: Volume) => boolean {
  const users = engine.volumes.usersOf(caller.namespace);
  return ({ name, placed }) => !users.has(name) && (placed?.users.length ?? 0) === 0;
}

async function list(call: Call): Promise<Reply> {
  const filters = filtersParam(call.query, ["dangling", "driver", "label", "name"]);
  const dangling = filters.boolean("dangling");
  const matchesName = namePatterns(filters.values("name"));
  const all = await call.engine.volumes.list(call.caller);
  const isDangling = danglingTest(call);
  const selected = all.filter(
    (volume) =>
      matchesName(volume.name) &&
      filters.matches("driver", (driver) => driver === driverOf(volume)) &&
      filters.matchesLabels(volume.labels) &&
      (dangling === undefined || dangling === isDangling(volume)),
  );
  return {
    status: 200,
    body: { Volumes: selected.map((each) => volumeView(each, call.caller)), Warnings: null },
  };
}

async function create({ engine, caller, json }: Call): Promise<Reply> {
  const volume = await engine.volumes.ensure(caller, parseVolumeRequest(await json(), engine.random));
  return { status: 201, body: volumeView(volume, caller) };
}

async function find({ engine, caller, params }: Call): Promise<Volume | undefined> {
  return (await engine.volumes.list(caller)).find(({ name }) => name === params.name);
}

function notFound({ params }: Call): never {
  throw new EngineError(404, `get ${params.name}: no such volume`);
}

async function inspect(call: Call): Promise<Reply> {
  return { status: 200, body: volumeView((await find(call)) ?? notFound(call), call.caller) };
}

function update(): never {
  throw invalid("volume update is not supported: it applies only to CSI volumes");
}

async function remove(call: Call): Promise<Reply> {
  const volume = await find(call);
  if (volume !== undefined) await call.engine.volumes.remove(call.caller, volume);
  else if (!booleanParam(call.query, "force")) notFound(call);
  return { status: 204 };
}

/** A stopped service's volume is unused too, so only the volumes that Docker's clients created are pruned. */
async function prune(call: Call): Promise<Reply> {
  const { engine, caller, query, version } = call;
  const filters = filtersParam(query, ["all", "label", "label!"]);
  const includesNamed = version < 42 || filters.boolean("all") === true;
  // Docker never prunes the directory of a bind mount, so its stand-in needs a filter that names it.
  const includesUploads = filters.values("label").some((label) => label.startsWith(UPLOAD_LABELS.path));
  const candidates = (await engine.volumes.list(caller))
    .filter(({ labels }) => includesUploads || !Object.hasOwn(labels, UPLOAD_LABELS.path))
    .filter(danglingTest(call))
    .filter(
      (each) => !each.isForeign && (includesNamed || isAnonymous(each)) && filters.matchesLabels(each.labels),
    );
  const VolumesDeleted: string[] = [];
  for (const volume of candidates) {
    try {
      await engine.volumes.remove(caller, volume);
      VolumesDeleted.push(volume.name);
    } catch (error) {
      // A container has started to use the volume.
      if (!(error instanceof EngineError && error.status === 409)) throw error;
    }
  }
  for (const volume of await engine.volumes.list(caller))
    if (filters.matchesLabels(volume.labels) && (await collectMirror(engine, caller, volume)))
      VolumesDeleted.push(volume.name);
  engine.events.emit({
    namespace: caller.namespace,
    type: "volume",
    action: "prune",
    id: "",
    attributes: { reclaimed: "0" },
  });
  return { status: 200, body: { VolumesDeleted, SpaceReclaimed: 0 } };
}
