// Marathon's responses to requests that start a deployment.
import { randomUUID } from "node:crypto";
import { errorReply, json, message, type Reply } from "../../shared/api/reply.ts";
import type { Rejection } from "../../shared/definitions/rejection.ts";
import type { ChangeResult, DeploymentConflict } from "../interfaces.ts";
import type { DeploymentResult } from "./responses.ts";

const LOCKED =
  "App is locked by one or more deployments. Override with the option '?force=true'. " +
  "View details at '/v2/deployments/<DEPLOYMENT_ID>'.";

/**
 * Clients expect an id to wait for even if no deployment was needed. An unknown id looks like a finished deployment.
 */
export function deploymentIdOf({ deploymentId }: Pick<ChangeResult, "deploymentId">): string {
  return deploymentId ?? randomUUID();
}

export function deploymentReply(
  changed: Pick<ChangeResult, "deploymentId" | "version">,
  status = 200,
  headers: Reply["headers"] = {},
): Reply<DeploymentResult> {
  const deploymentId = deploymentIdOf(changed);
  return json({ version: changed.version, deploymentId }, status, {
    ...headers,
    ...deploymentHeader(deploymentId),
  });
}

export function deploymentHeader(id: string): Readonly<Record<string, string>> {
  return { "Marathon-Deployment-Id": id };
}

export function changeErrorReply(error: Rejection | DeploymentConflict): Reply<never> {
  if (error.kind === "rejected") return errorReply(error);
  if (error.reason !== undefined) return message(409, error.reason);
  return message(409, LOCKED, { deployments: error.deploymentIds.map((id) => ({ id })) });
}
