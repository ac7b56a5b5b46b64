// Parses the task and instance ids that clients send.
import { err, ok, type Result } from "../../../kernel/result.ts";

const INSTANCE = /^(.+)\.(instance-|marathon-)([^.]+)$/;
const TASK = /^(.+)\.(instance-|marathon-)([^_.]+)[._][^.]+(\.\d+)?$/;
/** The task id format from before Marathon introduced instances. */
const LEGACY_TASK = /^(.+)[._]([^_.]+)$/;
const UUID = /^[0-9a-f]{1,8}(-[0-9a-f]{1,4}){3}-[0-9a-f]{1,12}$/i;

export const INSTANCE_ID_ERROR =
  "must fully match regular expression '^(.+)\\.(instance-|marathon-)([^\\.]+)$'";

export type TaskIdError =
  | { readonly kind: "malformed"; readonly message: string }
  | { readonly kind: "invalid-uuid"; readonly message: string };

/** Returns the id of the task's instance, or Marathon's error message. */
export function instanceOfTask(taskId: string): Result<string, TaskIdError> {
  const task = TASK.exec(taskId);
  const uuid = task?.[3] ?? LEGACY_TASK.exec(taskId)?.[2];
  if (uuid === undefined) {
    const message = `taskId ${taskId} no valid identifier (of class java.lang.String)`;
    return err({ kind: "malformed", message });
  }
  if (!UUID.test(uuid)) {
    const message = `Failure(java.lang.IllegalArgumentException: Invalid UUID string: ${uuid}) (of class scala.util.Failure)`;
    return err({ kind: "invalid-uuid", message });
  }
  return ok(task === null ? taskId : `${task[1]}.${task[2]}${task[3]}`);
}

export function isInstanceId(text: string): boolean {
  return INSTANCE.test(text);
}
