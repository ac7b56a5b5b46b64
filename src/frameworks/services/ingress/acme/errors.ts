// The errors of an ACME server (RFC 8555, section 6.7), their causes, and what a user can do about them.
import { errorMessage } from "../../../../kernel/errors.ts";
import { parseJson } from "../../../../kernel/text/json.ts";
import type { AcmeFailure } from "../http/acme.ts";
import type { FailureCause } from "./failure-cause.ts";
import { ACME_REASON_CHARACTERS_MAX, RETRY_AFTER_MS_MAX } from "./limits.ts";

export interface Problem {
  readonly type?: string;
  readonly detail?: string;
  /** A page for the user, such as new terms of service. */
  readonly instance?: string;
  readonly subproblems?: readonly Problem[];
}

interface Details {
  readonly cause: FailureCause;
  /** The problem's type, without its namespace. */
  readonly type?: string;
  readonly status?: number;
  readonly retryAfterMs?: number;
}

export class AcmeError extends Error implements Details {
  override readonly cause: FailureCause;
  readonly type: string;
  readonly status: number;
  readonly retryAfterMs: number;

  constructor(message: string, { cause, type = "", status = 0, retryAfterMs = 0 }: Details) {
    super(message);
    this.cause = cause;
    this.type = type;
    this.status = status;
    this.retryAfterMs = retryAfterMs;
  }
}

/** A challenge also fails for a CAA record, or for an error of the server. */
const VALIDATION_TYPES = ["connection", "dns", "incorrectResponse", "tls", "unauthorized"];

export function errorOfChallenge(problem: Problem): AcmeError {
  const cause = VALIDATION_TYPES.includes(typeOf(problem)) ? "validation" : "other";
  return new AcmeError(quote(problem), { cause });
}

export function errorOfResponse(status: number, body: string, retryAfterMs: number): AcmeError {
  // A load balancer in front of the server responds with HTML.
  const problem: Problem = parseJson(body) ?? {};
  const type = typeOf(problem);
  const message =
    problem.detail === undefined ? `the ACME server responded with status ${status}` : quote(problem);
  // A paused account gets 429 without Retry-After, and waiting does not end that.
  const isTemporary = status >= 500 || type === "badNonce" || (status === 429 && retryAfterMs > 0);
  const isContact = type === "invalidContact" || type === "unsupportedContact";
  const cause = isTemporary ? "unavailable" : isContact ? "contact" : "other";
  return new AcmeError(message, { cause, type, status, retryAfterMs });
}

function typeOf({ type }: Problem): string {
  return String(type).replace("urn:ietf:params:acme:error:", "");
}

/** The quotes keep the punctuation of the surrounding text out of a link. */
export function quote({ detail, subproblems = [], instance }: Problem): string {
  const parts = [detail, ...subproblems.map((each) => each.detail), instance].filter(Boolean);
  return parts.length === 0 ? "the ACME server gave no reason" : `the ACME server says "${parts.join("; ")}"`;
}

export function failureOf(error: unknown): AcmeFailure {
  const message = errorMessage(error)
    .replaceAll(/\p{Cc}+/gu, " ")
    .slice(0, ACME_REASON_CHARACTERS_MAX);
  if (!(error instanceof AcmeError)) return { cause: "other", message };
  return { cause: error.cause, message, retryAfterMs: Math.min(error.retryAfterMs, RETRY_AFTER_MS_MAX) };
}

const REMEDIES: Partial<Record<FailureCause, string>> = {
  contact: "An admin can set another address with tepui ingress --http --acme EMAIL",
  account: "An admin can create another account with tepui ingress --http --new-acme-key",
};

export function withRemedy(message: string, cause: FailureCause | undefined): string {
  const remedy = cause && REMEDIES[cause];
  return remedy === undefined ? message : `${message}. ${remedy}`;
}
