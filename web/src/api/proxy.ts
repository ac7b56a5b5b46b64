// Requests that the master serving the web UI proxies to the leader, an agent or the services framework.
import type { PathIn, ResponseIn } from "../../../src/contract/calls/route.ts";
import type { ServicesResponses } from "../../../src/frameworks/services/api/responses.ts";
import { apiFetch } from "./credential.ts";

type Method = "GET" | "POST" | "PUT" | "DELETE";

/** An error response. The message is the server's. */
export class HttpError extends Error {
  readonly status: number;

  /** Empty unless the response is a JSON object. */
  readonly body: object;

  constructor(status: number, message: string, body: object = {}) {
    super(message || `Request failed with status ${status}`);
    this.status = status;
    this.body = body;
  }
}

export function errorMessage(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

export function proxyUrl(path: string): string {
  return `/tepui/v1/pass/${path}`;
}

/** @param path such as `leader/tasks` or `services/v2/apps` @throws HttpError, or Error if the master is unreachable */
export function proxyRequest<Path extends PathIn<ServicesResponses, Method>, Used extends Method = "GET">(
  path: `services${Path}`,
  method?: Used,
  body?: object,
): Promise<ResponseIn<ServicesResponses, `${Used} ${Path}`>>;
export function proxyRequest<Body>(path: string, method?: Method, body?: object): Promise<Body>;
export async function proxyRequest<Body>(path: string, method: Method = "GET", body?: object): Promise<Body> {
  const headers = {
    Accept: "application/json",
    ...(body === undefined ? {} : { "Content-Type": "application/json" }),
  };
  const response = await apiFetch(proxyUrl(path), {
    method,
    headers,
    body: body === undefined ? null : JSON.stringify(body),
  });
  const text = await response.text();
  if (!response.ok) throw toHttpError(response.status, text);
  return (text === "" ? undefined : JSON.parse(text)) as Body;
}

/** Agents and masters send errors as plain text, the services framework as JSON. */
function toHttpError(status: number, text: string): HttpError {
  try {
    const body = JSON.parse(text) as { readonly message?: unknown };
    return new HttpError(status, typeof body.message === "string" ? body.message : text, body);
  } catch {
    return new HttpError(status, text);
  }
}

/** Calls the Mesos v1 operator API. @param target `leader` or `agents/ID` */
export function operatorCall<Body>(target: string, type: string, fields?: object): Promise<Body> {
  const payload = fields === undefined ? {} : { [type.toLowerCase()]: fields };
  return proxyRequest<Body>(`${target}/api/v1`, "POST", { type, ...payload });
}
