// The schema of groups in requests.

import { isObject } from "../../../../kernel/is-object.ts";
import {
  bool,
  double,
  list,
  object,
  optional,
  type Schema,
  text,
  timestamp,
} from "../../../shared/definitions/combinators.ts";
import type { GroupUpdate, Pod } from "../types.ts";
import { appSchema } from "./app.ts";
import { pathId } from "./common.ts";
import { podSchema } from "./pod.ts";

/** The id is optional if the request's URL contains it. */
export type GroupRequest = Partial<Omit<GroupUpdate, "groups">> & {
  readonly groups?: readonly GroupRequest[];
  /** Present only in a group copied from a GET response. */
  readonly pods?: readonly { readonly spec: Pod }[];
};

/** Reads a pod status and uses only its definition. */
const podStatus: Schema<{ readonly spec: Pod }> = {
  read(json, path, issues) {
    const spec = podSchema.read(isObject(json) ? (json.spec ?? json) : json, path, issues);
    return spec && { spec };
  },
};

const nestedGroup: Schema<GroupRequest> = {
  read: (json, path, issues) => groupSchema.read(json, path, issues),
};

export const groupSchema: Schema<GroupRequest> = object<GroupRequest>({
  id: optional(pathId),
  apps: optional(list(appSchema)),
  groups: optional(list(nestedGroup)),
  pods: optional(list(podStatus)),
  dependencies: optional(list(text(), { unique: true })),
  scaleBy: optional(double({ min: 0 })),
  version: optional(timestamp),
  enforceRole: optional(bool),
});

export const groupPatchSchema = object<{ readonly enforceRole?: boolean }>({ enforceRole: optional(bool) });
