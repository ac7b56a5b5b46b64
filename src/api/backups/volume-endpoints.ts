// /tepui/v1/volume-backups, /tepui/v1/volume-verifications and /tepui/v1/volume-restores. A backup is authorized like its volume.

import { hasUnixUsers, unavailableWithUnixUsers } from "../../access/unix-users.ts";
import { BACKUP_ID_CHARACTERS, VOLUME_TAG } from "../../contract/backups/tags.ts";
import type { VolumeBackupInfo, VolumeBackupListing } from "../../contract/backups/views.ts";
import { namespacesOfOwner } from "../../kernel/namespaced-names.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import { sizeDropText } from "../../kernel/volumes/backup-texts.ts";
import { backupDueAt, NO_REPOSITORY } from "../../state/backups/model.ts";
import { isBuiltInPrincipal } from "../../state/built-in/principal.ts";
import { findNamedVolume, volumeStatus } from "../../state/named-volumes/model.ts";
import type { VolumeName } from "../../state/named-volumes/types.ts";
import { type ApiContext, confirmReply } from "../context.ts";
import type { Handler, PathRequest } from "../endpoints/request.ts";
import {
  authorize,
  authorizedName,
  canViewVolume,
  findAgent,
  parseName,
  requestedName,
} from "../endpoints/tepui/volumes.ts";
import { badRequest, forbidden, type Reply, text, typedJson } from "../http/reply.ts";
import type { ParsedBody } from "../routes/index.ts";
import { type Listing, listingOf, type Selection, selectBackup } from "./choice.ts";
import { restoreTarget } from "./restore-target.ts";
import { openAccess } from "./secrets.ts";
import { statusReply } from "./status.ts";
import { submit } from "./submit.ts";
import { effectiveOwner, nameTag } from "./tags.ts";

export const getVolumeBackups: Handler<"GET /tepui/v1/volume-backups"> = async (context, request) => {
  const { query } = request;
  const volume = query.has("name") ? visibleName(context, request) : undefined;
  if (volume !== undefined && "status" in volume) return volume;
  const backups = await listBackups(context, request, volume, query.get("foreign") === "true");
  return backups.ok ? typedJson(backups.value) : backups.error;
};

/** Responds from the state, and not from the repository. */
export const getBackupStatus: Handler<"GET /tepui/v1/volume-backups/status"> = (context, request) => {
  const volume = visibleName(context, request);
  return "status" in volume ? volume : confirmReply(context, statusReply(context, volume), request.target);
};

export const backUpVolume: Handler<"POST /tepui/v1/volume-backups"> = async (context, request) => {
  const volume = authorizedName(context, request, "back up");
  if ("status" in volume) return volume;
  const body = request.parse();
  if (!body.ok) return body.error;
  const { policy: changes, now = false, cancel, acceptSize } = body.value;
  if (cancel === true) return await cancelBackup(context, request, volume);
  if (acceptSize === true)
    return await submit(context, request, { kind: "accept-volume-size", ...volume }, statusReply);
  const denial = changes.command == null ? null : authorizeCommand(context, request, volume);
  const command = { kind: "back-up-volume", ...volume, changes, isRequested: now } as const;
  return denial ?? (await submit(context, request, command, statusReply));
};

async function cancelBackup(context: ApiContext, request: PathRequest, name: VolumeName) {
  const volume = findNamedVolume(context.master.state(), name);
  const wallMs = context.clock.wallMs();
  if (volume?.backups === undefined || backupDueAt(volume, wallMs) > wallMs)
    return text(409, `No backup of volume "${name.name}" is running or waiting`);
  const { turn, request: served = null } = volume.backups;
  const result = { turn, request: served, outcome: { error: "it was canceled" } };
  measureBackups(context, name);
  return await submit(context, request, { kind: "finish-volume-backup", ...name, ...result }, statusReply);
}

/** Restores the newest backup, or the one with the `id`, into scratch space on the volume's agent. */
export const verifyVolumeBackup: Handler<"POST /tepui/v1/volume-verifications"> = async (
  context,
  request,
) => {
  const volume = authorizedName(context, request, "back up");
  if ("status" in volume) return volume;
  const body = request.parse();
  if (!body.ok) return body.error;
  if (findNamedVolume(context.master.state(), volume) === undefined)
    return text(404, `Volume "${volume.name}" does not exist. A restore verifies a backup too`);
  const command = `tepui volume backups ${volume.name} --verify`;
  const backup = await findBackup(
    context,
    request,
    volume,
    { id: body.value.id || undefined, command },
    false,
  );
  if (!backup.ok) return backup.error;
  if (hasLostNamespace(context, request, volume))
    return forbidden(`You may not back up volume "${volume.name}"`);
  return await submit(
    context,
    request,
    { kind: "verify-volume-backup", ...volume, backupId: backup.value.id },
    statusReply,
  );
};

export const cancelVolumeVerification: Handler<"DELETE /tepui/v1/volume-verifications"> = async (
  context,
  request,
) => {
  const volume = authorizedName(context, request, "back up");
  if ("status" in volume) return volume;
  return await submit(context, request, { kind: "cancel-volume-verification", ...volume }, statusReply);
};

/** A user who may change a service can already run commands in its tasks. Another principal's need a permission. */
function authorizeCommand(
  { gate, master }: ApiContext,
  { principal }: PathRequest,
  { owner }: VolumeName,
): Reply | null {
  const [namespace = ""] = namespacesOfOwner(owner);
  if (hasUnixUsers(master.state().namespaces.get(namespace)?.policy))
    return text(
      403,
      unavailableWithUnixUsers(namespace, "a backup's command, which would run in any member's task"),
    );
  const isByPath = namespacesOfOwner(owner).length > 0 || isBuiltInPrincipal(master.state(), owner);
  return isByPath || owner === principal?.name
    ? null
    : gate.authorize(principal, [{ permission: "launch_nested_container_sessions", object: {} }]);
}

export const restoreVolume: Handler<"POST /tepui/v1/volume-restores"> = async (context, request) => {
  const volume = authorizedName(context, request, "restore");
  if ("status" in volume) return volume;
  const body = request.parse();
  if (!body.ok) return body.error;
  const fields = body.value;
  const agentId = fields.agent === undefined ? null : findAgent(context.master.state(), fields.agent);
  if (agentId !== null && typeof agentId !== "string") return agentId;
  const skipsCheck = fields.skipCheck === true;
  if (skipsCheck && agentId === null) return badRequest('"skipCheck" needs an "agent"');
  const backup = await chooseBackup(context, request, volume, fields);
  if (!backup.ok) return backup.error;
  const { id: backupId, at } = backup.value;
  const target = restoreTarget(context.master.state(), volume, backup.value, fields.driver);
  const agentIds = context.volumeBackups.agents.capable().filter((id) => id === (agentId ?? id));
  const restore = { backupId, ...target, replaces: fields.replace === true, agentIds, skipsCheck };
  const wanted = { kind: "restore-volume", ...volume, ...restore, isAgentNamed: agentId !== null } as const;
  const command = await context.restoreAdmission.admit(wanted, backup.value.bytes);
  if (hasLostNamespace(context, request, volume))
    return forbidden(`You may not restore volume "${volume.name}"`);
  if (typeof command === "string") return await confirmReply(context, text(409, command), request.target);
  const chosenBackup = { at, ageMs: context.clock.wallMs() - at };
  return await submit(context, request, command, () => statusReply(context, volume, { chosenBackup }));
};

/** Reading a list takes time, in which the namespace may have been deleted and created again. */
function hasLostNamespace(
  { master }: ApiContext,
  { principal }: PathRequest,
  { owner }: VolumeName,
): boolean {
  const namespace = master.state().namespaces.get(namespacesOfOwner(owner)[0] ?? "");
  const { memberships = [] } = principal ?? {};
  return memberships.some((each) => each.namespace === namespace?.name && each.since !== namespace.since);
}

export const cancelVolumeRestore: Handler<"DELETE /tepui/v1/volume-restores"> = async (context, request) => {
  const volume = authorizedName(context, request, "restore");
  if ("status" in volume) return volume;
  const { restore } = findNamedVolume(context.master.state(), volume) ?? {};
  if (restore?.phase !== "running") return text(409, `Volume "${volume.name}" is not being restored`);
  const result = { persistenceId: restore.place.persistenceId, error: "it was canceled" };
  return await submit(context, request, { kind: "finish-volume-restore", ...volume, ...result }, statusReply);
};

/** restic deletes only while no backup runs, so the backups are hidden now and removed by the next prune. */
export const deleteVolumeBackups: Handler<"DELETE /tepui/v1/volume-backups"> = async (context, request) => {
  const volume = authorizedName(context, request, "remove");
  if ("status" in volume) return volume;
  const wanted =
    request.query
      .get("ids")
      ?.toLowerCase()
      .match(/[^\s,]+/g) ?? [];
  if (wanted.length === 0) return badRequest('"ids" must be a list of backups, or "all"');
  const listed = await listBackups(context, request, volume, false);
  if (!listed.ok) return listed.error;
  const ids = new Set(wanted.map((id) => id.slice(0, BACKUP_ID_CHARACTERS)));
  const isAll = ids.delete("all");
  const backups = [...listed.value.backups, ...listed.value.damaged].filter(
    ({ id }) => ids.delete(id) || isAll,
  );
  if (ids.size > 0) return text(404, `Volume "${volume.name}" has no backup ${[...ids].join(", ")}`);
  if (hasLostNamespace(context, request, volume))
    return forbidden(`You may not delete the backups of volume "${volume.name}"`);
  const command = { kind: "delete-volume-backups", ...volume, ids: backups.map(({ id }) => id) } as const;
  const reply = await submit(context, request, command, () =>
    typedJson<Pick<VolumeBackupListing, "backups">>({ backups }),
  );
  measureBackups(context, volume);
  return reply;
};

/** The recorded size may be outdated: a measurement may have failed, or a canceled backup has left snapshots. */
function measureBackups({ master, volumeBackups }: ApiContext, volume: VolumeName): void {
  for (const namespace of namespacesOfOwner(effectiveOwner(master.state(), volume)))
    void volumeBackups.sizes.measure(namespace);
}

/** A backup stays with its owner. Only an admin, who names it by its id, can restore it for another. */
async function chooseBackup(
  context: ApiContext,
  request: PathRequest,
  volume: VolumeName,
  { from = volume.name, at, id, replace, agent, driver }: ParsedBody<"POST /tepui/v1/volume-restores">,
): Promise<Result<VolumeBackupInfo, Reply>> {
  const state = context.master.state();
  const source = parseName(state, from, request);
  if ("status" in source) return err(source);
  const isAny = id !== undefined && isAdmin(context, request);
  if (!isAny && effectiveOwner(state, source) !== effectiveOwner(state, volume))
    return err(
      forbidden(`The backups of "${source.name}" cannot be restored for another owner or namespace`),
    );
  const denial = authorize(context, request.principal, source, "restore");
  if (denial !== null) return err(denial);
  const command = [
    `tepui volume restore ${volume.name}`,
    ...(source.name === volume.name ? [] : [`--from ${source.name}`]),
    ...(agent ? [`--agent ${agent}`] : []),
    ...(driver ? [`--driver ${driver}`] : []),
    replace === true ? "--replace --id" : "--id",
  ].join(" ");
  const chosen = await findBackup(context, request, source, { id, at: at ?? Infinity, command }, isAny);
  const drop = findNamedVolume(state, source)?.backups?.drop;
  if (!chosen.ok || drop === undefined || replace !== true || (id ?? at) !== undefined) return chosen;
  return err(
    text(409, `${sizeDropText(source.name, drop)} To use the newest backup, pass --id ${chosen.value.id}.`),
  );
}

async function findBackup(
  context: ApiContext,
  request: PathRequest,
  source: VolumeName,
  wanted: Pick<Selection, "id" | "at" | "command">,
  includesForeign: boolean,
): Promise<Result<VolumeBackupInfo, Reply>> {
  const state = context.master.state();
  const volume = findNamedVolume(state, source);
  const newest = volume?.backups?.newest;
  const status = volume && volumeStatus(state, volume);
  // Without any backup, the user needs the other remedies for an unavailable volume.
  const remedy =
    status !== undefined && "reason" in status && newest === undefined ? `. ${status.reason}` : "";
  if (state.backupRepository === undefined) return err(text(409, NO_REPOSITORY + remedy));
  const listed = await listBackups(context, request, source, includesForeign);
  if (!listed.ok) return listed;
  const chosen = selectBackup(listed.value, {
    ...wanted,
    name: source.name,
    newest,
    wallMs: context.clock.wallMs(),
  });
  if (chosen.ok) return chosen;
  return err(
    text(chosen.error.status, chosen.error.message + (listed.value.backups.length === 0 ? remedy : "")),
  );
}

async function listBackups(
  context: ApiContext,
  request: PathRequest,
  volume: VolumeName | undefined,
  includesForeign: boolean,
): Promise<Result<Listing, Reply>> {
  const { master, secrets, volumeBackups } = context;
  const { principal } = request;
  if (includesForeign && !isAdmin(context, request))
    return err(forbidden("Only an admin may list the backups of other clusters and deleted namespaces"));
  const state = master.state();
  const access = openAccess(state, secrets);
  if (!access.ok) return err(text(409, access.error));
  const tags = [VOLUME_TAG, ...(volume === undefined ? [] : [nameTag(volume.name)])];
  const client = principal?.memberships?.[0]?.namespace ?? `:${principal?.name}`;
  const deleted = new Set(state.backupRepository?.deletedIds);
  const snapshots = await volumeBackups.catalog.list(access.value, tags, client);
  if (!snapshots.ok) return snapshots;
  const isListed = (backup: VolumeBackupInfo) =>
    includesForeign ||
    (!backup.isForeign &&
      canViewVolume(context, principal, backup) &&
      (volume === undefined || backup.owner === effectiveOwner(state, volume)));
  return ok(listingOf(master.state(), snapshots.value, (each) => !deleted.has(each.id) && isListed(each)));
}

function isAdmin({ gate }: ApiContext, { principal }: PathRequest): boolean {
  return gate.authorize(principal, [{ permission: "change_members", object: {} }]) === null;
}

function visibleName(context: ApiContext, request: PathRequest): VolumeName | Reply {
  const volume = requestedName(context, request);
  if ("status" in volume || canViewVolume(context, request.principal, volume)) return volume;
  return forbidden(`You may not view volume "${volume.name}"`);
}
