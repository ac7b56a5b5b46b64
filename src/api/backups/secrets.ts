// Encrypts the repository's password and credentials for the log.
import type { RepositoryAccess } from "../../contract/backups/frames.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import { NO_REPOSITORY } from "../../state/backups/model.ts";
import type { ClusterState } from "../../state/model.ts";
import type { SecretBox } from "../store/secrets.ts";

/** It has no slash, so it is the location of no other secret. */
export const REPOSITORY_SECRET_LOCATION = "backup repository";

export function sealAccess({ location: _location, ...secrets }: RepositoryAccess, box: SecretBox): string {
  return box.seal(JSON.stringify(secrets), REPOSITORY_SECRET_LOCATION);
}

export function openAccess(
  { backupRepository }: ClusterState,
  box: SecretBox | null,
): Result<RepositoryAccess, string> {
  if (backupRepository === undefined) return err(NO_REPOSITORY);
  const secrets = box?.open(backupRepository.sealed, REPOSITORY_SECRET_LOCATION) ?? null;
  return secrets === null
    ? err(
        "The backup repository's password cannot be decrypted: the master has a different --store-key, or none",
      )
    : ok({ ...JSON.parse(secrets), location: backupRepository.location });
}
