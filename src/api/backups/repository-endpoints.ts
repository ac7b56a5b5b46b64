// /tepui/v1/backup-repository, /tepui/v1/backup-check and /tepui/v1/backup-prune. Only admins choose where agents write.

import { type BackupRepositoryInfo, MASTER_BACKUP_TAG } from "../../contract/backups/views.ts";
import { DEFAULT_BACKUPS_SINCE } from "../../state/backups/types.ts";
import { type ApiContext, confirmReply } from "../context.ts";
import type { Handler } from "../endpoints/request.ts";
import { badRequest, forbidden, type Reply, text, typedJson } from "../http/reply.ts";
import { parseAccess } from "./input.ts";
import { openAccess, sealAccess } from "./secrets.ts";
import { submit } from "./submit.ts";

export const getBackupRepository: Handler<"GET /tepui/v1/backup-repository"> = async (
  context,
  { target, principal, query },
) => {
  if (principal?.role === "member")
    return forbidden("A member of a namespace may not view the backup repository");
  const state = context.master.state();
  const access = openAccess(state, context.secrets);
  if (query.get("masters") !== "true" || state.backupRepository === undefined)
    return await confirmReply(context, repositoryReply(context), target);
  if (!access.ok) return text(409, access.error);
  const tags = [MASTER_BACKUP_TAG, `cluster=${state.clusterId}`];
  const uploads = await context.volumeBackups.catalog.list(access.value, tags, `masters:${principal?.name}`);
  if (!uploads.ok) return uploads.error;
  const info = { ...repositoryInfo(context), mastersBackedUpAt: uploads.value.snapshots.at(-1)?.at ?? null };
  return typedJson(info);
};

/** Saves nothing unless an agent can open or create the repository. */
export const setBackupRepository: Handler<"PUT /tepui/v1/backup-repository"> = async (context, request) => {
  const { secrets, master, volumeBackups } = context;
  const body = request.parse();
  if (!body.ok) return body.error;
  const access = parseAccess(body.value);
  if (!access.ok) return badRequest(access.error);
  const { location, s3 } = access.value;
  const { hasMasters = s3 !== undefined } = body.value;
  if (hasMasters && s3 === undefined)
    return badRequest(
      "Masters do not run as root, so they cannot share a directory with the agents' restic. Put their --backup-dir on that file system instead",
    );
  if (secrets === null)
    return text(409, "The leader has no --store-key to encrypt the repository's password with");
  const opened = await volumeBackups.catalog.open(access.value);
  if (!opened.ok) return opened.error;
  const exemptsMasters = body.value.hasMasters === false && master.state().format >= DEFAULT_BACKUPS_SINCE;
  const repository = {
    location,
    sealed: sealAccess(access.value, secrets),
    hasMasters,
    ...(exemptsMasters && { exemptsMasters }),
  };
  const reply = await submit(
    context,
    request,
    { kind: "set-backup-repository", repository, isNew: opened.value.isNew === true },
    repositoryReply,
  );
  void volumeBackups.sizes.measureAll();
  return reply;
};

export const removeBackupRepository: Handler<"DELETE /tepui/v1/backup-repository"> = (context, request) =>
  submit(context, request, { kind: "set-backup-repository", repository: null }, repositoryReply);

export const pruneBackups: Handler<"POST /tepui/v1/backup-prune"> = (context, request) =>
  submit(context, request, { kind: "request-backup-prune" }, repositoryReply);

export const checkBackups: Handler<"POST /tepui/v1/backup-check"> = (context, request) =>
  submit(context, request, { kind: "request-backup-check" }, repositoryReply);

function repositoryReply(context: ApiContext): Reply<BackupRepositoryInfo> {
  return typedJson(repositoryInfo(context));
}

function repositoryInfo({ master, volumeBackups }: ApiContext): BackupRepositoryInfo {
  const repository = master.state().backupRepository;
  const { check, damage } = repository ?? {};
  return {
    location: repository?.location ?? null,
    hasMasters: repository?.hasMasters === true,
    ...(repository?.exemptsMasters && { exemptsMasters: true }),
    isPruneRequested: repository?.isPruneRequested === true,
    pruneError: repository?.pruneError ?? null,
    isCheckRequested: repository?.isCheckRequested === true,
    check: check === undefined ? null : { at: check.at, error: check.error ?? null },
    damage: damage === undefined ? null : { at: damage.at, error: damage.error },
    activity: volumeBackups.scheduler.repositoryActivity(),
  };
}
