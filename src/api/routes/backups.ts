// The routes for the backup repository, and for the backups and restores of named volumes.
import * as z from "zod";
import type {
  BackupRepositoryInfo,
  VolumeBackupListing,
  VolumeBackupStatus,
} from "../../contract/backups/views.ts";
import { json } from "../../contract/calls/route.ts";
import { CONSISTENCIES, RETENTION_RULES } from "../../kernel/volumes/backup-policy.ts";
import {
  BACKUP_PASSWORD_CHARACTERS_MIN,
  BACKUP_PAUSE_MS_MAX,
  BACKUP_TEXT_CHARACTERS_MAX,
  BACKUPS_KEPT_MAX,
  VOLUME_BACKUP_INTERVAL_MS_MAX,
  VOLUME_BACKUP_INTERVAL_MS_MIN,
} from "../backups/limits.ts";
import { FLAG, fields, type MasterRoutes, must, onlyFields } from "./fields.ts";
import { AGENT, NAMED, OWNER } from "./volumes.ts";

function text(min = 1) {
  const length = must(`have ${min} to ${BACKUP_TEXT_CHARACTERS_MAX} characters`);
  return z
    .string(length)
    .min(min)
    .max(BACKUP_TEXT_CHARACTERS_MAX)
    .refine((value) => !value.includes("\0"));
}

function duration(min: number, max: number, range: string) {
  return z
    .int(must(`be from ${range}`))
    .min(min)
    .max(max);
}

const RETENTION = must(`have counts from 1 to ${BACKUPS_KEPT_MAX} for any of: ${RETENTION_RULES.join(", ")}`);
const POLICY_CHANGES = onlyFields("BackupPolicyChanges", {
  intervalMs: duration(
    VOLUME_BACKUP_INTERVAL_MS_MIN,
    VOLUME_BACKUP_INTERVAL_MS_MAX,
    "a minute to a year",
  ).nullable(),
  keep: z
    .partialRecord(z.enum(RETENTION_RULES), z.int().min(1).max(BACKUPS_KEPT_MAX), RETENTION)
    .refine((rules) => Object.keys(rules).length > 0),
  consistency: z.enum(CONSISTENCIES),
  command: text().nullable(),
  pauseMsMax: duration(1_000, BACKUP_PAUSE_MS_MAX, "a second to an hour"),
}).exactPartial();

const REPOSITORY = {
  needs: ["change_members"],
  response: json<BackupRepositoryInfo>("BackupRepository"),
} as const;
const STATUS = { ...NAMED, response: json<VolumeBackupStatus>() };

/** The handlers authorize a backup like its volume. */
export const BACKUP_ROUTES = {
  /** Get the repository for the backups of volumes. */
  "GET /tepui/v1/backup-repository": {
    ...REPOSITORY,
    needs: ["get_endpoints"],
    query: { masters: "`true` also looks for the masters' backups in it." },
  },
  /** Set the backup repository, and create it. */
  "PUT /tepui/v1/backup-repository": {
    ...REPOSITORY,
    body: fields("BackupRepositoryRequest", {
      location: text(),
      password: text(BACKUP_PASSWORD_CHARACTERS_MIN),
      accessKeyId: text().or(z.literal("")).nullish(),
      secretAccessKey: text().or(z.literal("")).nullish(),
      region: text().or(z.literal("")).nullish(),
      hasMasters: FLAG.describe(
        "By default true for S3. False says that the repository needs no backups of the masters.",
      ),
    }),
    statuses: { 409: "No agent can open the repository." },
  },
  /** Stop using the backup repository. */
  "DELETE /tepui/v1/backup-repository": REPOSITORY,
  /** Start deleting the backups that no retention keeps. */
  "POST /tepui/v1/backup-prune": REPOSITORY,
  /** Start reading all data of the backup repository. */
  "POST /tepui/v1/backup-check": REPOSITORY,
  /** List the backups that the client may view. */
  "GET /tepui/v1/volume-backups": {
    query: {
      name: "Only the backups of this volume.",
      ...OWNER,
      foreign: "`true` includes those of other clusters and deleted namespaces. For admins.",
    },
    response: json<VolumeBackupListing>("VolumeBackupList"),
  },
  /** Get the state of a volume's backups and restore. */
  "GET /tepui/v1/volume-backups/status": STATUS,
  /** Change a volume's backup policy, request or cancel a backup, or accept a drop in size. `cancel` and `acceptSize` do only that. */
  "POST /tepui/v1/volume-backups": {
    ...STATUS,
    body: fields("VolumeBackupRequest", {
      policy: POLICY_CHANGES.meta({ title: "BackupPolicyChanges" }).default({}),
      now: FLAG,
      cancel: FLAG,
      acceptSize: FLAG,
    }),
  },
  /** Delete backups of a volume, and list them. */
  "DELETE /tepui/v1/volume-backups": {
    required: { ...NAMED.required, ids: "The IDs of the backups, separated by commas, or `all`." },
    query: OWNER,
    response: json<Pick<VolumeBackupListing, "backups">>("DeletedBackups"),
    statuses: { 404: "No such backup. Nothing is deleted." },
  },
  /** Start a trial restore of a backup. Without `id`, it is the newest. */
  "POST /tepui/v1/volume-verifications": {
    ...STATUS,
    body: fields("VolumeVerificationRequest", { id: z.string().trim().optional() }),
    statuses: { 404: "No such volume or backup." },
  },
  /** Cancel a trial restore, or dismiss its failure. */
  "DELETE /tepui/v1/volume-verifications": STATUS,
  /** Start restoring a volume from a backup. */
  "POST /tepui/v1/volume-restores": {
    ...STATUS,
    body: onlyFields("VolumeRestoreRequest", {
      at: z.int(must("be a time in milliseconds")).optional(),
      id: z.string().optional(),
      from: z.string().optional(),
      agent: AGENT,
      replace: FLAG,
      skipCheck: FLAG,
      driver: z.enum(["local", "rbd"]).optional(),
    }),
    statuses: { 404: "No such backup.", 409: "The volume has data or tasks, or no agent has room." },
  },
  /** Cancel the restore of a volume. */
  "DELETE /tepui/v1/volume-restores": STATUS,
} as const satisfies MasterRoutes;
