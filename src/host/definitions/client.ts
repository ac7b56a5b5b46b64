// The interface of a client of the services API, and the text of its errors.
import type { PathIn, ResponseIn } from "../../contract/calls/route.ts";
import type { RunsResponses } from "../../frameworks/jobs/api/runs.ts";
import type { IngressResponses } from "../../frameworks/services/api/handlers/ingress.ts";
import type { ServicesResponses } from "../../frameworks/services/api/responses.ts";
import { describeErrors } from "../../frameworks/services/definitions/input/messages.ts";
import type { Detail, RejectionBody } from "../../frameworks/shared/definitions/rejection.ts";

type Responses = ServicesResponses & IngressResponses & RunsResponses;
type Change = "POST" | "PUT" | "DELETE";

/** Tepui's own routes get their response type from the path. For those of Marathon and Metronome, the caller names it. */
export interface ServicesClient {
  /** @throws NotFoundError, RejectedError, or Error if the API is unreachable */
  get<Path extends PathIn<Responses, "GET">>(path: Path): Promise<ResponseIn<Responses, `GET ${Path}`>>;
  get<T>(path: string): Promise<T>;
  /** Never retried, because a request without a response may have been applied. @throws as `get` */
  send<Method extends Change, Path extends PathIn<Responses, Change>>(
    method: Method,
    path: Path,
    body?: unknown,
  ): Promise<ResponseIn<Responses, `${Method} ${Path}`>>;
  send<T>(method: Change, path: string, body?: unknown): Promise<T>;
}

/** What a request may remove because its definitions omit it. */
export interface Removals {
  /** Delete the apps and groups that a group does not list. */
  readonly prune?: boolean;
  /** Unmount the volumes that a service or job no longer lists. */
  readonly dropVolumes?: boolean;
}

export function strictQuery({ prune = false, dropVolumes = false }: Removals): string {
  return `strict=true&prune=${prune}&dropVolumes=${dropVolumes}`;
}

/** Returns what an error calls a field, such as `/run/cpus`. */
export type NameField = (path: string) => string;

/** @param text the body of a response with an error status */
export function formatErrorResponse(text: string, nameField?: NameField): string {
  try {
    const body = JSON.parse(text) as RejectionBody & {
      readonly deployments?: readonly { readonly id: string }[];
    };
    const blockingIds = body.deployments?.map(({ id }) => id).join(", ");
    if (blockingIds !== undefined)
      return `deployment ${blockingIds} is in progress; use --force to apply this change on top of it, or undo it with tepui service rollback`;
    return formatValidationError(body, nameField);
  } catch {
    return text;
  }
}

/** Formats a validation error as `/cpus: is too small; /id: …`. */
export function formatValidationError(
  { details, message }: RejectionBody,
  nameField: NameField = (path) => path,
): string {
  if (details === undefined || details.length === 0) return message;
  if (typeof details === "string") return `${message}: ${details}`;
  return details.map((detail) => formatDetail(detail, nameField(detail.path))).join("; ");
}

function formatDetail(detail: Detail, name: string): string {
  return name === "/" ? describeErrors(detail) : `${name}: ${describeErrors(detail)}`;
}
