// Validates the bodies of the backup endpoints.
import { posix } from "node:path";
import type { RepositoryAccess } from "../../contract/backups/frames.ts";
import { isObject } from "../../kernel/is-object.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import {
  type BackupPolicy,
  CONSISTENCIES,
  RETENTION_RULES,
  type Retention,
} from "../../kernel/volumes/backup-policy.ts";
import {
  BACKUP_PASSWORD_CHARACTERS_MIN,
  BACKUP_PAUSE_MS_MAX,
  BACKUP_TEXT_CHARACTERS_MAX,
  BACKUPS_KEPT_MAX,
  VOLUME_BACKUP_INTERVAL_MS_MAX,
  VOLUME_BACKUP_INTERVAL_MS_MIN,
} from "./limits.ts";

type Fields = Readonly<Record<string, unknown>>;

const S3_LOCATION = /^s3:(?:https?:\/\/)?[^\s/@?#]+\/[^\s/@?#][^\s?#]*$/;

function isText(value: unknown): value is string {
  return (
    typeof value === "string" &&
    value !== "" &&
    value.length <= BACKUP_TEXT_CHARACTERS_MAX &&
    !value.includes("\0")
  );
}

function isBetween(value: unknown, min: number, max: number): boolean {
  return Number.isSafeInteger(value) && Number(value) >= min && Number(value) <= max;
}

/** Without credentials, restic would look for the machine's own. Its other backends can run programs. */
export function parseAccess(fields: Fields): Result<RepositoryAccess, string> {
  const { password, accessKeyId, secretAccessKey, region } = fields;
  const given = isText(fields.location) ? fields.location.trim() : "";
  const location = given.replace(/^(?=https?:\/\/)/, "s3:").replace(/(?<=.)\/+$/, "");
  if (!location.startsWith("/") && (!S3_LOCATION.test(location) || location.startsWith("s3://")))
    return err(
      'The location must be an absolute path, or like "s3:https://HOST/BUCKET/PREFIX" without credentials',
    );
  if (!isText(password) || password.length < BACKUP_PASSWORD_CHARACTERS_MIN)
    return err(
      `The password must have ${BACKUP_PASSWORD_CHARACTERS_MIN} to ${BACKUP_TEXT_CHARACTERS_MAX} characters`,
    );
  if (location.startsWith("/")) return ok({ location: posix.normalize(location), password });
  if (!isText(accessKeyId) || !isText(secretAccessKey))
    return err(
      "An S3 repository needs an access key ID and a secret access key; the CLI reads AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY",
    );
  return ok({ location, password, s3: { accessKeyId, secretAccessKey, ...(isText(region) && { region }) } });
}

function isRetention(value: unknown): value is Retention {
  const rules = isObject(value) ? Object.entries(value) : [];
  const isValid = ([rule, count]: [string, unknown]) =>
    RETENTION_RULES.some((each) => each === rule) && isBetween(count, 1, BACKUPS_KEPT_MAX);
  return rules.length > 0 && rules.every(isValid);
}

const POLICY_FIELDS: Readonly<Record<keyof BackupPolicy, readonly [(value: unknown) => boolean, string]>> = {
  intervalMs: [
    (value) =>
      value === null || isBetween(value, VOLUME_BACKUP_INTERVAL_MS_MIN, VOLUME_BACKUP_INTERVAL_MS_MAX),
    "The interval must be from a minute to a year",
  ],
  keep: [
    isRetention,
    `The retention needs counts from 1 to ${BACKUPS_KEPT_MAX} for any of: ${RETENTION_RULES.join(", ")}`,
  ],
  consistency: [
    (value) => CONSISTENCIES.some((each) => each === value),
    `The consistency must be one of: ${CONSISTENCIES.join(", ")}`,
  ],
  command: [
    (value) => value === null || isText(value),
    `The command must have 1 to ${BACKUP_TEXT_CHARACTERS_MAX} characters`,
  ],
  pauseMsMax: [
    (value) => isBetween(value, 1_000, BACKUP_PAUSE_MS_MAX),
    "The longest pause must be from a second to an hour",
  ],
};

export function parsePolicyChanges(fields: unknown): Result<Partial<BackupPolicy>, string> {
  if (!isObject(fields)) return err('"policy" must be an object');
  for (const [name, value] of Object.entries(fields)) {
    if (!Object.hasOwn(POLICY_FIELDS, name))
      return err(`Unknown field "${name}"; expecting ${Object.keys(POLICY_FIELDS).join(", ")}`);
    const [isValid, message] = POLICY_FIELDS[name as keyof BackupPolicy];
    if (!isValid(value)) return err(message);
  }
  return ok(fields);
}
