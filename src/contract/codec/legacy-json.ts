// Parts of the v0 state endpoints that masters and agents render alike.
import type { TaskInfo } from "../types.ts";
import { encodeJson } from "./codec.ts";
import type { MessageType } from "./schema.ts";

/** Returns `{[name]: message}` in the v1 API's JSON, or an empty object if the message is undefined. */
export function messageField<Message>(
  name: string,
  type: MessageType<Message>,
  message: Message | undefined,
): object {
  return message === undefined ? {} : { [name]: JSON.parse(encodeJson(type, message)) as unknown };
}

export function limitsJson(limits: NonNullable<TaskInfo["limits"]>): object {
  return Object.fromEntries(
    Object.entries(limits).map(([name, { value }]) => [name, Number.isFinite(value) ? value : "Infinity"]),
  );
}
