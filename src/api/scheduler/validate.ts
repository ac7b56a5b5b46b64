// Validates a scheduler call, with Mesos' order of checks and error messages.
import { SCHEDULER_CALLS } from "../../contract/calls/master-calls.ts";
import type { FrameworkID, FrameworkInfo, SchedulerCall } from "../../contract/types.ts";
import { RECONCILED_OPERATIONS_MAX } from "../../state/limits.ts";
import { isUuid } from "../convert/uuids.ts";

/** The payload field that each call type requires: the type in lowercase. */
const REQUIRED_PAYLOAD: ReadonlyMap<string, keyof SchedulerCall> = new Map(
  Object.entries(SCHEDULER_CALLS)
    .filter(([, { payloadField: part }]) => part === "needed")
    .map(([type]) => [type, type.toLowerCase() as keyof SchedulerCall]),
);

/** Returns the validation error, or null if the call is valid. */
export function validateSchedulerCall(call: SchedulerCall): string | null {
  const { type } = call;
  if (type === undefined || type === "UNKNOWN") return missingField("type");
  if (type !== "SUBSCRIBE" && call.framework_id === undefined) return missingField("framework_id");
  const part = REQUIRED_PAYLOAD.get(type);
  if (part !== undefined && call[part] === undefined) return missingField(part);
  return validatePayload(call);
}

function missingField(field: string): string {
  return `Expecting '${field}' to be present`;
}

function validatePayload(call: SchedulerCall): string | null {
  const { framework_id } = call;
  switch (call.type) {
    case "SUBSCRIBE":
      return validateSameFrameworkId(framework_id, call.subscribe?.framework_info, "subscribe");
    case "UPDATE_FRAMEWORK":
      return validateSameFrameworkId(framework_id, call.update_framework?.framework_info, "update_framework");
    case "ACKNOWLEDGE":
      return validateUuid(call.acknowledge?.uuid);
    case "RECONCILE_OPERATIONS":
      return validateCount(call.reconcile_operations?.operations ?? []);
    case "ACKNOWLEDGE_OPERATION_STATUS":
      return validateUuid(call.acknowledge_operation_status?.uuid);
    default:
      return null;
  }
}

function validateCount(operations: readonly unknown[]): string | null {
  if (operations.length <= RECONCILED_OPERATIONS_MAX) return null;
  return `More than ${RECONCILED_OPERATIONS_MAX} operations (RECONCILED_OPERATIONS_MAX)`;
}

function validateSameFrameworkId(
  id: FrameworkID | undefined,
  info: FrameworkInfo | undefined,
  part: string,
): string | null {
  if ((id?.value ?? "") === (info?.id?.value ?? "")) return null;
  return `'framework_id' differs from '${part}.framework_info.id'`;
}

function validateUuid(uuid: Uint8Array | undefined): string | null {
  return uuid !== undefined && isUuid(uuid) ? null : "Not a valid UUID";
}
