// The attributes that name a workload, also for the lines that another task writes on its behalf.
import { type LogOwner, ownerOfLine } from "../../../contract/task-logs.ts";
import { FORWARD_ATTRIBUTE_CHARACTERS_MAX } from "./limits.ts";
import type { Attributes } from "./model.ts";

export function workloadAttributes({ workload, namespace }: LogOwner): Attributes {
  const prefix = workload.startsWith(`/${namespace}/`) ? `/${namespace}/` : "/";
  return {
    ...(namespace !== "" && { "service.namespace": namespace.slice(0, FORWARD_ATTRIBUTE_CHARACTERS_MAX) }),
    "service.name": workload.slice(prefix.length).slice(0, FORWARD_ATTRIBUTE_CHARACTERS_MAX),
  };
}

/** Returns a function that gives each line of a shared log its attributes. Use it for one batch, because it keeps them. */
export function attributesByLine(writer: Attributes): (line: string) => Attributes {
  const known = new Map<string, Attributes>();
  return (line) => {
    const owner = ownerOfLine(line);
    if (owner === undefined) return writer;
    return known.getOrInsertComputed(`${owner.namespace} ${owner.workload}`, () => ({
      ...writer,
      ...workloadAttributes(owner),
      "tepui.log.writer": writer["service.name"] ?? "",
    }));
  };
}
