// The outcome of a check, and its conversion to a failure message or a CheckStatusInfo.
import type { CheckInfo, CheckStatusInfo } from "../../contract/types.ts";

/** `output` is what a command printed, if that was captured, or the body of an HTTP error response. */
export type CheckOutcome = { readonly output?: string } & (
  | { readonly kind: "command"; readonly exitCode: number }
  | { readonly kind: "http"; readonly statusCode: number }
  | { readonly kind: "tcp"; readonly succeeded: boolean }
  /** The check timed out or got no usable response. */
  | { readonly kind: "nothing"; readonly why: string }
  /** The check could not be run, through no fault of the task. */
  | { readonly kind: "skipped"; readonly why: string }
);

const HTTP_OK = 200;
const HTTP_BAD_REQUEST = 400;

/** Returns why the health check failed, or null if it passed. */
export function failureMessage(outcome: Exclude<CheckOutcome, { kind: "skipped" }>): string | null {
  switch (outcome.kind) {
    case "command":
      return outcome.exitCode === 0 ? null : `the command exited with status ${outcome.exitCode}`;
    case "http": {
      const { statusCode } = outcome;
      return statusCode >= HTTP_OK && statusCode < HTTP_BAD_REQUEST ? null : `HTTP status ${statusCode}`;
    }
    case "tcp":
      return outcome.succeeded ? null : "no connection";
    case "nothing":
      return outcome.why;
  }
}

/** The status of a check without a result: only the type is set. */
export function emptyCheckStatus({ type = "COMMAND" }: CheckInfo): CheckStatusInfo {
  if (type === "HTTP") return { type, http: {} };
  return type === "TCP" ? { type, tcp: {} } : { type, command: {} };
}

export function toCheckStatus(
  check: CheckInfo,
  outcome: Exclude<CheckOutcome, { kind: "skipped" }>,
): CheckStatusInfo {
  switch (outcome.kind) {
    case "command":
      return { type: "COMMAND", command: { exit_code: outcome.exitCode } };
    case "http":
      return { type: "HTTP", http: { status_code: outcome.statusCode } };
    case "tcp":
      return { type: "TCP", tcp: { succeeded: outcome.succeeded } };
    case "nothing":
      return emptyCheckStatus(check);
  }
}

export function isSameResult(a: CheckStatusInfo, b: CheckStatusInfo): boolean {
  return (
    a.command?.exit_code === b.command?.exit_code &&
    a.http?.status_code === b.http?.status_code &&
    a.tcp?.succeeded === b.tcp?.succeeded
  );
}
