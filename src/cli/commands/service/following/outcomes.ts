// Reads the recorded outcome of a change, and words it.
import { failureText, type Outcome } from "../../../../frameworks/services/core/deployments/outcomes.ts";
import type { ServicesClient } from "../../../client/services.ts";

/** What a command has sent. Without `service`, it stands for all services that the change has given a version. */
export interface SentChange {
  readonly deploymentId: string;
  readonly version: string;
  readonly service?: string;
  /** A deletion sends no version, so only its deployment is followed. */
  readonly isDeletion?: true;
  /** Set if the change is part of a release. */
  readonly application?: string;
}

export function rollbackCommand({ application }: SentChange): string {
  return application === undefined ? "tepui service rollback" : `tepui app rollback ${application}`;
}

export async function fetchOutcomes(
  client: ServicesClient,
  { deploymentId, version, service = "" }: SentChange,
): Promise<readonly Outcome[]> {
  const query = new URLSearchParams({ deployment: deploymentId, version, service });
  return (await client.get(`/v2/outcomes?${query}`)).outcomes;
}

/** `failureText`, with the command that helps. */
export function failureLine(outcome: Outcome, isOutputUnavailable = false): string | undefined {
  const { service, status, releaseTaskId } = outcome;
  const text = failureText(outcome);
  if (status === "canceled") return `${text}; tepui service restart ${service} replaces them`;
  return status === "failed" && releaseTaskId && !isOutputUnavailable
    ? `${text}; tepui logs ${releaseTaskId} prints its output`
    : text;
}
