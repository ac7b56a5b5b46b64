// Calls the services' REST API as a Docker client's user.
import type { LocalRequest } from "../../shared/api/dispatch.ts";
import type { RejectionBody } from "../../shared/definitions/rejection.ts";
import type { EngineBase } from "../engine.ts";
import type { Caller } from "../http/caller.ts";
import { EngineError } from "../http/errors.ts";

/** @returns the response's body */
export async function callServices(
  { servicesApi }: EngineBase,
  { rights }: Caller,
  request: Omit<LocalRequest, "rights">,
): Promise<unknown> {
  const { status, content } = await servicesApi.request({ ...request, rights });
  const body = content?.kind === "json" ? content.value : undefined;
  if (status < 400) return body;
  throw new EngineError(status === 422 ? 400 : status, messageOf(body as RejectionBody));
}

function messageOf({ message, details = [] }: RejectionBody): string {
  const causes =
    typeof details === "string"
      ? [details]
      : details.map(({ path, errors }) => `${path}: ${errors.join(", ")}`);
  return causes.length === 0 ? message : `${message}: ${causes.join("; ")}`;
}
