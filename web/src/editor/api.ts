// Requests to `/v2/definitions` of the services API.

import { describeErrors } from "../../../src/frameworks/services/definitions/input/messages.ts";
import type {
  DefinitionPreview as Preview,
  StoredDefinition,
} from "../../../src/frameworks/shared/api/definition-responses.ts";
import type { Detail, RejectionBody } from "../../../src/frameworks/shared/definitions/rejection.ts";
import { fetchView } from "../api/history.ts";
import { HttpError, proxyRequest } from "../api/proxy.ts";
import type { Kind } from "./links.tsx";

export interface DefinitionRequest extends StoredDefinition {
  /** The user has confirmed that the omitted volumes are to be unmounted. */
  readonly dropVolumes: boolean;
}

export type { Preview, StoredDefinition };

export interface Finding {
  /** Such as `/container/volumes(0)/mode`. */
  readonly path: string;
  readonly message: string;
  readonly severity: "error" | "warning";
}

export function fetchDefinition(kind: Kind, id: string, version = ""): Promise<StoredDefinition> {
  return proxyRequest(
    `services/v2/definitions/${kind}/${encodeURIComponent(id)}${version && `?version=${encodeURIComponent(version)}`}`,
  );
}

export async function previewDefinition(
  kind: Kind,
  { revision, definition, dropVolumes }: DefinitionRequest,
): Promise<Preview> {
  const preview = await proxyRequest<Preview>(
    `services/v2/definitions/${kind}?dryRun=true&dropVolumes=${dropVolumes}&revision=${revision}`,
    "POST",
    definition,
  );
  const { task, warnings } = preview;
  if (task === undefined) return preview;
  const checked = await fetchView("placement", { task }).catch(() => null);
  if (!checked?.reason) return preview;
  return {
    ...preview,
    warnings: [...warnings, { path: "/", errors: [`It cannot start: ${checked.reason.text}`] }],
  };
}

export async function applyDefinition(
  kind: Kind,
  { revision, definition, dropVolumes }: DefinitionRequest,
  force: boolean,
): Promise<void> {
  await proxyRequest(
    `services/v2/definitions/${kind}?force=${force}&scoped=true&dropVolumes=${dropVolumes}&revision=${revision}`,
    "POST",
    definition,
  );
}

/** Whether the definition has been changed or deleted since it was read. */
export function isConflict(error: Error | null): boolean {
  return error instanceof HttpError && error.status === 412;
}

export function dropsVolumes(error: Error | null): boolean {
  const body: Partial<RejectionBody> = error instanceof HttpError ? error.body : {};
  return body.dropsVolumes === true;
}

/** Returns the errors and warnings that concern specific fields. */
export function findingsOf(preview: Preview | undefined, error: Error | null): readonly Finding[] {
  const body: Partial<RejectionBody & Preview> = error instanceof HttpError ? error.body : (preview ?? {});
  const { details = [], warnings = [] } = body;
  const toFinding = (severity: Finding["severity"]) => (detail: Detail) => ({
    path: detail.path,
    message: describeErrors(detail),
    severity,
  });
  return [
    ...(typeof details === "string" ? [] : details.map(toFinding("error"))),
    ...warnings.map(toFinding("warning")),
  ];
}
