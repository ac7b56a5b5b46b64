// Converges the agent's persistent volumes to the list that the master sends. Each volume's record is checkpointed
// before its directory is created or removed, so that an interrupted operation resumes after a restart. A volume in use
// is never removed, and a container starts only after its volumes exist.
import type { AgentVolume, AgentVolumes } from "../contract/agent-protocol.ts";
import { assertNever } from "../kernel/assert.ts";
import type { ContainerId } from "../kernel/ids.ts";
import { ok, type Result } from "../kernel/result.ts";
import { type Core, forgetVolume, perform, saveRegistration, saveVolume, tasksIn } from "./core.ts";
import { holdGpus } from "./gpus.ts";
import { VOLUME_RETRY_MS } from "./limits.ts";
import { isSameVolume, isTerminal, type VolumeIdentity, type VolumeRecord } from "./records.ts";
import { placeOf, type VolumePlace, type VolumeUse } from "./volume-places.ts";

type Wanted = VolumeIdentity & VolumePlace;

/** Applies the master's authoritative list. Volumes that it no longer contains are destroyed. */
export function takeVolumes(core: Core, { registration, asOf, volumes }: AgentVolumes): void {
  if (core.registration !== registration) {
    setAsideVolumes(core);
    saveRegistration(core, registration);
  }
  for (const record of core.volumes.values()) if (record.knownBy === registration) takeBack(core, record);
  const wanted = new Map<string, Wanted>();
  for (const volume of volumes) {
    const place = findPlace(core, volume);
    if (place.ok) wanted.set(place.value.path, { ...identityOf(volume), ...place.value });
    else core.tracer.error("volume rejected", { role: volume.role, id: volume.id, reason: place.error });
  }
  for (const record of core.volumes.values()) {
    if (!wanted.has(record.path)) giveUp(core, record, asOf);
  }
  for (const volume of wanted.values()) want(core, volume, asOf);
}

/** The agent is back with the cluster that knows the retained volume, so that cluster's list applies again. */
function takeBack(core: Core, record: VolumeRecord): void {
  delete record.knownBy;
  record.phase = "making";
  saveVolume(core, record);
}

/**
 * A cluster restored from an older state does not know the volumes created since. It did not destroy them, so they are
 * retained.
 */
function giveUp(core: Core, record: VolumeRecord, asOf: number): void {
  if (record.identity.since > asOf) setAside(core, record);
  else destroy(core, record);
}

/** An existing volume keeps its location, even if the agent's disks were reconfigured. */
function findPlace(core: Core, volume: AgentVolume): Result<VolumePlace, string> {
  const [record] = findVolumes(core, [volume]) ?? [];
  const isThere = record?.phase === "ready" && isSameVolume(record.identity, volume);
  return isThere ? ok(record) : placeOf(volume, core.settings.info.resources ?? []);
}

function identityOf({ role, id, since }: AgentVolume): VolumeIdentity {
  return { role, id, since };
}

/** Retains all volumes when the cluster no longer knows them, because no request to delete their data was made. */
export function setAsideVolumes(core: Core): void {
  for (const record of core.volumes.values()) {
    if (core.registration !== null && (record.phase === "making" || record.phase === "ready")) {
      record.knownBy = core.registration;
    }
    setAside(core, record);
  }
}

function setAside(core: Core, record: VolumeRecord): void {
  record.next = null;
  if (record.phase === "making" || record.phase === "ready") {
    core.tracer.warn("retaining a volume that the cluster does not know", { path: record.path });
    record.phase = "kept";
  }
  saveVolume(core, record);
}

function destroy(core: Core, record: VolumeRecord): void {
  if (record.phase === "kept") return;
  if (record.phase === "removing" && record.next === null) return;
  record.phase = "removing";
  record.next = null;
  saveVolume(core, record);
  advance(core, record);
}

/**
 * Ensures that the volume exists, first removing any other volume at its path. Exception: a volume with the same role
 * and id that was created after the state that the cluster was restored from is adopted, because the older one's data
 * is already gone.
 */
function want(core: Core, { path, mounted, ...identity }: Wanted, asOf: number): void {
  const record = core.volumes.get(path);
  if (record === undefined) {
    const fresh: VolumeRecord = { path, mounted, identity, phase: "making", next: null };
    saveVolume(core, fresh);
    advance(core, fresh);
    return;
  }
  const due = record.phase === "removing" ? record.next : record.phase === "kept" ? null : record.identity;
  if (due !== null && isLater(due, identity, asOf)) take(core, record, identity);
  if (due !== null && (isSameVolume(due, identity) || isLater(due, identity, asOf))) {
    advance(core, record);
    return;
  }
  record.phase = "removing";
  record.next = identity;
  saveVolume(core, record);
  advance(core, record);
}

function take(core: Core, record: VolumeRecord, identity: VolumeIdentity): void {
  if (record.phase === "removing") record.next = identity;
  else record.identity = identity;
  saveVolume(core, record);
}

function isLater(due: VolumeIdentity, { role, id }: VolumeIdentity, asOf: number): boolean {
  return due.role === role && due.id === id && due.since > asOf;
}

/** Resumes the operations that were in progress when the previous agent process exited. */
export function resumeVolumes(core: Core): void {
  for (const record of core.volumes.values()) advance(core, record);
}

/** Starts the volume's pending operation, unless one is in progress or the volume is in use. */
export function advance(core: Core, record: VolumeRecord): void {
  const { path, mounted, phase } = record;
  if (core.volumesBusy.has(path)) return;
  switch (phase) {
    case "making":
      core.volumesBusy.add(path);
      perform(core, { do: "make-volume", place: { path, mounted } });
      return;
    case "removing":
      if (isUsed(core, path)) return;
      core.volumesBusy.add(path);
      perform(core, { do: "remove-volume", place: { path, mounted } });
      return;
    case "ready":
    case "kept":
      return;
    default:
      assertNever(phase);
  }
}

/** Called when the deadline `volume:<path>` expires. */
export function retryVolume(core: Core, path: string): void {
  const record = core.volumes.get(path);
  if (record !== undefined) advance(core, record);
}

export function volumeMade(core: Core, path: string): void {
  const record = settled(core, path);
  if (record === undefined) return;
  if (record.phase === "making") {
    record.phase = "ready";
    saveVolume(core, record);
    launchWaiting(core);
  } else advance(core, record);
}

/** @returns the containers that were waiting for the volume, if it will not be created again */
export function volumeRemoved(core: Core, path: string): readonly ContainerId[] {
  const record = settled(core, path);
  if (record?.phase !== "removing") return [];
  if (record.next === null) {
    forgetVolume(core, path);
    return waitingFor(core, path);
  }
  record.identity = record.next;
  record.next = null;
  record.phase = "making";
  saveVolume(core, record);
  advance(core, record);
  return [];
}

function settled(core: Core, path: string): VolumeRecord | undefined {
  core.volumesBusy.delete(path);
  core.deadlines.clear(`volume:${path}`);
  return core.volumes.get(path);
}

/**
 * Schedules a retry.
 * @returns the waiting containers, which must now fail
 */
export function volumeFailed(core: Core, path: string, message: string): readonly ContainerId[] {
  const record = settled(core, path);
  if (record === undefined) return [];
  core.tracer.error("volume operation failed", { path, phase: record.phase, message });
  core.deadlines.set(`volume:${path}`, core.now.monotonicMs + VOLUME_RETRY_MS);
  return waitingFor(core, path);
}

function waitingFor(core: Core, path: string): readonly ContainerId[] {
  return [...core.waiting.keys()].filter((id) => neededBy(core, id).includes(path));
}

/** Returns the records of the given volumes, or null if any is unknown. */
export function findVolumes(
  core: Core,
  uses: readonly Pick<VolumeUse, "role" | "id">[],
): readonly VolumeRecord[] | null {
  const found: VolumeRecord[] = [];
  for (const { role, id } of uses) {
    const record = [...core.volumes.values()].find((volume) => names(volume, role, id));
    if (record === undefined) return null;
    found.push(record);
  }
  return found;
}

function names({ phase, identity, next }: VolumeRecord, role: string, id: string): boolean {
  const due = phase === "removing" ? next : phase === "kept" ? null : identity;
  return due !== null && due.role === role && due.id === id;
}

/** Launches the container as soon as its volumes are ready. */
export function launchWithVolumes(core: Core, id: ContainerId, user: string | null): void {
  core.waiting.set(id, user);
  for (const path of neededBy(core, id)) retryVolume(core, path);
  launchWaiting(core);
}

function launchWaiting(core: Core): void {
  for (const id of [...core.waiting.keys()]) {
    if (areReady(core, neededBy(core, id))) launchNow(core, id);
  }
}

/**
 * Stops waiting for volumes and queues the launch. The launch queue cancels it if the container is being terminated.
 */
export function launchNow(core: Core, id: ContainerId): void {
  const user = core.waiting.get(id);
  const container = core.containers.get(id);
  if (user === undefined || !core.waiting.delete(id) || container === undefined) return;
  perform(core, { do: "launch", container: holdGpus(core, container), user });
}

/** Called when a user of the volumes terminates, so that pending removals can proceed. */
export function releaseVolumes(core: Core, paths: readonly string[] | undefined): void {
  for (const path of paths ?? []) retryVolume(core, path);
}

/**
 * Whether a launching or running container uses the volume. A container that is still waiting for volumes does not
 * count.
 */
export function isUsed(core: Core, path: string): boolean {
  for (const { containerId, phase } of core.containers.values()) {
    if (phase === "ended" || core.waiting.has(containerId)) continue;
    if (neededBy(core, containerId).includes(path)) return true;
  }
  return false;
}

/** Returns the volumes that the container and its live tasks need. */
function neededBy(core: Core, id: ContainerId): readonly string[] {
  const own = core.containers.get(id)?.volumes ?? [];
  const tasks = tasksIn(core, id).filter(({ state, attaching }) => !isTerminal(state) && attaching !== true);
  return [...own, ...tasks.flatMap(({ volumes = [] }) => volumes)];
}

export function areReady(core: Core, paths: readonly string[] | undefined): boolean {
  return (paths ?? []).every((path) => core.volumes.get(path)?.phase === "ready");
}
