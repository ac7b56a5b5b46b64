// The schema of groups in requests.
import { wholeApp } from "./app-shape.ts";
import { wholePod } from "./pod-shape.ts";
import { flag, isObject, list, moment, object, optional, type Reader, real, text } from "./reader.ts";
import { pathId } from "./shapes.ts";
import type { GroupUpdate, Pod } from "./types.ts";

/** The id is optional if the request's URL contains it. */
export type GroupPart = Partial<Omit<GroupUpdate, "groups">> & {
  readonly groups?: readonly GroupPart[];
  /** Present only in a group copied from a GET response. */
  readonly pods?: readonly { readonly spec: Pod }[];
};

/** Reads a pod status and uses only its definition. */
const podStatus: Reader<{ readonly spec: Pod }> = {
  read(json, path, notes) {
    const spec = wholePod.read(isObject(json) ? (json.spec ?? json) : json, path, notes);
    return spec && { spec };
  },
};

const inner: Reader<GroupPart> = { read: (json, path, notes) => groupPart.read(json, path, notes) };

export const groupPart: Reader<GroupPart> = object<GroupPart>({
  id: optional(pathId),
  apps: optional(list(wholeApp)),
  groups: optional(list(inner)),
  pods: optional(list(podStatus)),
  dependencies: optional(list(text(), { unique: true })),
  scaleBy: optional(real({ min: 0 })),
  version: optional(moment),
  enforceRole: optional(flag),
});

export const groupPatch = object<{ readonly enforceRole?: boolean }>({ enforceRole: optional(flag) });
