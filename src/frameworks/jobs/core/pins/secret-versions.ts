// Pins a job or a submission to versions of its secrets. The runs of a job copy its pins.
import type { SecretVersions } from "../../../../kernel/secret-versions.ts";
import { pinSecrets } from "../../../shared/tasks/secrets.ts";
import type { RunSpec } from "../../definitions/types.ts";
import type { Step } from "../step.ts";

/**
 * A client's definition has no pins, so it takes the current values. A stored one keeps its own, as in a rollback or a change
 * of its schedules.
 */
export function withSecretVersions(
  { ports }: Step,
  { secretVersions, ...work }: RunSpec,
  kept: SecretVersions | undefined = secretVersions,
): RunSpec {
  return { ...work, ...pinSecrets(work.secrets, ports.secretVersion, kept) };
}
