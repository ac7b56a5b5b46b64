// The interface of a client of the services API, and the text of its errors.
import { describeErrors } from "../../frameworks/services/definitions/input/messages.ts";
import type { Detail, RejectionBody } from "../../frameworks/shared/definitions/rejection.ts";

export interface ServicesClient {
  /** @throws NotFoundError, RejectedError, or Error if the API is unreachable */
  readonly get: <T>(path: string) => Promise<T>;
  /** Never retried, because a request without a response may have been applied. @throws as `get` */
  readonly send: <T>(method: "POST" | "PUT" | "DELETE", path: string, body?: unknown) => Promise<T>;
}

/** @param text the body of a response with an error status */
export function formatErrorResponse(text: string): string {
  try {
    const body = JSON.parse(text) as RejectionBody & {
      readonly deployments?: readonly { readonly id: string }[];
    };
    const blockingIds = body.deployments?.map(({ id }) => id).join(", ");
    if (blockingIds !== undefined)
      return `deployment ${blockingIds} is in progress; use --force to cancel it`;
    return formatValidationError(body);
  } catch {
    return text;
  }
}

/** Formats a validation error as `/cpus: is too small; /id: …`. */
export function formatValidationError({ details, message }: RejectionBody): string {
  if (details === undefined || details.length === 0) return message;
  if (typeof details === "string") return `${message}: ${details}`;
  return details.map(formatDetail).join("; ");
}

function formatDetail(detail: Detail): string {
  return detail.path === "/" ? describeErrors(detail) : `${detail.path}: ${describeErrors(detail)}`;
}
