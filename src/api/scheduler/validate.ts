// Validates a scheduler call, with Mesos' order of checks and error messages.
import { SCHEDULER_CALLS } from "../../contract/master-calls.ts";
import type { FrameworkID, FrameworkInfo, SchedulerCall } from "../../contract/types.ts";
import { RECONCILED_OPERATIONS_MAX } from "../../state/limits.ts";
import { isUuid } from "../convert/uuids.ts";

/** The payload field that each call type requires: the type in lowercase. */
const REQUIRED_PART: ReadonlyMap<string, keyof SchedulerCall> = new Map(
  Object.entries(SCHEDULER_CALLS)
    .filter(([, { part }]) => part === "needed")
    .map(([type]) => [type, type.toLowerCase() as keyof SchedulerCall]),
);

/** Returns the validation error, or null if the call is valid. */
export function problemOfCall(call: SchedulerCall): string | null {
  const { type } = call;
  if (type === undefined || type === "UNKNOWN") return expecting("type");
  if (type !== "SUBSCRIBE" && call.framework_id === undefined) return expecting("framework_id");
  const part = REQUIRED_PART.get(type);
  if (part !== undefined && call[part] === undefined) return expecting(part);
  return problemOfParts(call);
}

function expecting(field: string): string {
  return `Expecting '${field}' to be present`;
}

function problemOfParts(call: SchedulerCall): string | null {
  const { framework_id } = call;
  switch (call.type) {
    case "SUBSCRIBE":
      return differing(framework_id, call.subscribe?.framework_info, "subscribe");
    case "UPDATE_FRAMEWORK":
      return differing(framework_id, call.update_framework?.framework_info, "update_framework");
    case "ACKNOWLEDGE":
      return problemOfUuid(call.acknowledge?.uuid);
    case "RECONCILE_OPERATIONS":
      return problemOfCount(call.reconcile_operations?.operations ?? []);
    case "ACKNOWLEDGE_OPERATION_STATUS":
      return problemOfUuid(call.acknowledge_operation_status?.uuid);
    default:
      return null;
  }
}

function problemOfCount(operations: readonly unknown[]): string | null {
  if (operations.length <= RECONCILED_OPERATIONS_MAX) return null;
  return `More than ${RECONCILED_OPERATIONS_MAX} operations (RECONCILED_OPERATIONS_MAX)`;
}

function differing(
  id: FrameworkID | undefined,
  info: FrameworkInfo | undefined,
  part: string,
): string | null {
  if ((id?.value ?? "") === (info?.id?.value ?? "")) return null;
  return `'framework_id' differs from '${part}.framework_info.id'`;
}

function problemOfUuid(uuid: Uint8Array | undefined): string | null {
  return uuid !== undefined && isUuid(uuid) ? null : "Not a valid UUID";
}
