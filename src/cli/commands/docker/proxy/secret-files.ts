// Small read-only files, which are stored encrypted with their container.
import { closeSync, readFileSync } from "node:fs";
import { SECRET_FILE_BYTES_MAX } from "../../../../contract/uploads/limits.ts";
import { type SecretFile, UPLOAD_ROUTES } from "../../../../frameworks/docker/uploads/api.ts";
import { lstatIfPresent, openScanned } from "./copies/scan.ts";
import { currentPath, type SecretUpload } from "./upload.ts";
import type { Upstream } from "./upstream.ts";

export function readSecretFile(real: string, Target: string): SecretFile {
  const stats = lstatIfPresent(real);
  if (stats !== undefined && (!stats.isFile() || stats.size > SECRET_FILE_BYTES_MAX))
    throw new Error(
      `it must be a file of at most ${SECRET_FILE_BYTES_MAX / 1024} KiB (SECRET_FILE_BYTES_MAX)`,
    );
  const fd = stats && openScanned({ path: real, stats });
  if (stats === undefined || fd === undefined) throw new Error("it does not exist");
  try {
    return { Target, Data: readFileSync(fd, "base64"), Mode: stats.mode & 0o777, UID: stats.uid };
  } finally {
    closeSync(fd);
  }
}

export async function sendSecretFile(upstream: Upstream, upload: SecretUpload): Promise<void> {
  const json = readSecretFile(await currentPath(upload, true), upload.target);
  await upstream.json("PUT", UPLOAD_ROUTES.secretFile, { query: { container: upload.container }, json });
}
