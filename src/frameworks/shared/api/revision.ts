// Optimistic concurrency for `/v2/definitions`: a change names the revision that it replaces.
import { createHash } from "node:crypto";
import { createRejection, type Rejection } from "../definitions/rejection.ts";
import type { ApiRequest } from "./request.ts";

/** A digest instead of the version, because jobs have no versions and a restart changes only the version. */
export function revisionOf(definition: object): string {
  return createHash("sha256").update(JSON.stringify(definition)).digest("hex");
}

/** A request without a revision creates the definition. */
export function checkRevision(
  { query }: ApiRequest,
  id: string,
  current: object | undefined,
): Rejection | undefined {
  const revision = query.get("revision") ?? "";
  if (revision === (current === undefined ? "" : revisionOf(current))) return undefined;
  if (revision === "")
    return createRejection(409, `${id} already exists`, [{ path: "/id", errors: [`${id} already exists`] }]);
  return createRejection(
    412,
    `${id} has been ${current === undefined ? "deleted" : "changed"} since you read it`,
  );
}
