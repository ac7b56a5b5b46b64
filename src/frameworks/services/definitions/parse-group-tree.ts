// Parses a GET /v2/groups response back into a desired state, so that clients can preview a change.
import { err, ok, type Result } from "../../../kernel/result.ts";
import {
  bool,
  list,
  object,
  optional,
  required,
  type Schema,
  text,
  timestamp,
} from "../../shared/definitions/combinators.ts";
import type { Rejection } from "../../shared/definitions/rejection.ts";
import type { PathId } from "../../shared/definitions/types.ts";
import type { DesiredState, Group, RunSpec } from "../model.ts";
import { storedAppSchema } from "./schema/app.ts";
import { parseWithSchema } from "./schema/parse.ts";
import { storedPodSchema } from "./schema/pod.ts";
import type { AppDefinition, PodDefinition } from "./types.ts";

interface GroupResponse extends Group {
  readonly apps: readonly AppDefinition[];
  readonly pods: readonly { readonly spec: PodDefinition }[];
  readonly groups: readonly GroupResponse[];
}

const nestedGroup: Schema<GroupResponse> = {
  read: (json, path, issues) => groupResponseSchema.read(json, path, issues),
};

const groupResponseSchema = object<GroupResponse>({
  id: required(text()),
  dependencies: required(list(text())),
  version: required(timestamp),
  enforceRole: optional(bool),
  apps: required(list(storedAppSchema)),
  pods: required(list(object<{ readonly spec: PodDefinition }>({ spec: required(storedPodSchema) }))),
  groups: required(list(nestedGroup)),
});

export function parseGroupTree(json: unknown): Result<DesiredState, Rejection> {
  const root = parseWithSchema(groupResponseSchema, json);
  if (!root.ok) return err(root.error);
  const desired = { groups: new Map<PathId, Group>(), specs: new Map<PathId, RunSpec>() };
  flatten(root.value, desired);
  return ok(desired);
}

function flatten(
  response: GroupResponse,
  desired: { readonly groups: Map<PathId, Group>; readonly specs: Map<PathId, RunSpec> },
): void {
  const { apps, groups, pods, ...group } = response;
  desired.groups.set(group.id, group);
  for (const definition of apps) desired.specs.set(definition.id, { kind: "app", definition });
  for (const { spec } of pods) desired.specs.set(spec.id, { kind: "pod", definition: spec });
  for (const child of groups) flatten(child, desired);
}
