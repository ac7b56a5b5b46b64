// Normalizes the location of a backup repository, and checks its credentials.

import { posix } from "node:path";
import type { RepositoryAccess } from "../../contract/backups/frames.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import type { ParsedBody } from "../routes/index.ts";

const S3_LOCATION = /^s3:(?:https?:\/\/)?[^\s/@?#]+\/[^\s/@?#][^\s?#]*$/;

function normalizeLocation(given: string): string | undefined {
  const location = given
    .trim()
    .replace(/^(?=https?:\/\/)/, "s3:")
    .replace(/(?<=.)\/+$/, "");
  if (location.startsWith("/")) return posix.normalize(location);
  return S3_LOCATION.test(location) && !location.startsWith("s3://") ? location : undefined;
}

/** Without credentials, restic would look for the machine's own. Its other backends can run programs. */
export function parseAccess(
  body: ParsedBody<"PUT /tepui/v1/backup-repository">,
): Result<RepositoryAccess, string> {
  const { password, accessKeyId, secretAccessKey, region } = body;
  const location = normalizeLocation(body.location);
  if (location === undefined)
    return err(
      'The location must be an absolute path, or like "s3:https://HOST/BUCKET/PREFIX" without credentials',
    );
  if (location.startsWith("/")) return ok({ location, password });
  return accessKeyId && secretAccessKey
    ? ok({ location, password, s3: { accessKeyId, secretAccessKey, ...(region && { region }) } })
    : err(
        "An S3 repository needs an access key ID and a secret access key; the CLI reads AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY",
      );
}
