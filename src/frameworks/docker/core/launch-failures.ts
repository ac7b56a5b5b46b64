// Translates a failed launch into Docker's status, message and exit code. The docker CLI exits with 126 or 127 if the
// message has the matching system error, and with 125 otherwise.

import type { TaskStatus } from "../../../contract/types.ts";
import { isAtNamespaceLimit, launchFailureCode } from "../../sdk/pure.ts";
import { explainMissingBind } from "../containers/bind-advice.ts";
import type { Container } from "../model.ts";
import { START_FAILED_EXIT_CODE, type StartFailure } from "./transitions.ts";

const CANNOT_EXECUTE_EXIT_CODE = 126;
const NOT_FOUND_EXIT_CODE = 127;

export function launchFailureOf(container: Container, status: TaskStatus): StartFailure {
  const { state, reason, message = state } = status;
  const code = launchFailureCode(status);
  const detail = message.replace(/^Failed to launch container \([\w-]+\): /, "");
  const failure = { message: detail, exitCode: START_FAILED_EXIT_CODE };
  if (code === "command-not-found") {
    const isDenied = /permission denied|is a directory/.test(detail);
    return {
      status: 400,
      message: dockerExecMessage(detail),
      exitCode: isDenied ? CANNOT_EXECUTE_EXIT_CODE : NOT_FOUND_EXIT_CODE,
    };
  }
  const missingBind = explainMissingBind(container, detail);
  if (missingBind !== undefined) return { ...failure, status: 400, message: missingBind };
  if (reason === "REASON_TASK_UNAUTHORIZED") return { ...failure, status: 403 };
  if (isAtNamespaceLimit(status)) return { ...failure, status: 403, isTransient: true };
  if (state === "TASK_ERROR") return { ...failure, status: 400 };
  if (code === "image-not-found") return { ...failure, status: 404, isTransient: true };
  return { ...failure, status: 500, isTransient: code !== "unknown-user" && code !== "layer-missing" };
}

/** Rewords the message of a `command-not-found` failure. */
export function dockerExecMessage(message: string): string {
  return message.replace(
    /^.*?cannot run (".*?") in the image:/s,
    "unable to start container process: exec: $1:",
  );
}
