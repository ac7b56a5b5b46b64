// Parses a GET /v2/groups response back into a desired state, so that clients can preview a change.
import { err, ok, type Result } from "../../../kernel/result.ts";
import type { Group, RunSpec, Wanted } from "../model.ts";
import { keptApp } from "./app-shape.ts";
import { keptPod } from "./pod-shape.ts";
import { readWhole } from "./read-whole.ts";
import { flag, list, moment, object, optional, type Reader, required, text } from "./reader.ts";
import type { Refusal } from "./refusal.ts";
import type { AppDefinition, PathId, PodDefinition } from "./types.ts";

interface ShownGroup extends Group {
  readonly apps: readonly AppDefinition[];
  readonly pods: readonly { readonly spec: PodDefinition }[];
  readonly groups: readonly ShownGroup[];
}

const inner: Reader<ShownGroup> = { read: (json, path, notes) => shownGroup.read(json, path, notes) };

const shownGroup = object<ShownGroup>({
  id: required(text()),
  dependencies: required(list(text())),
  version: required(moment),
  enforceRole: optional(flag),
  apps: required(list(keptApp)),
  pods: required(list(object<{ readonly spec: PodDefinition }>({ spec: required(keptPod) }))),
  groups: required(list(inner)),
});

export function readShownTree(json: unknown): Result<Wanted, Refusal> {
  const root = readWhole(shownGroup, json);
  if (!root.ok) return err(root.error);
  const wanted = { groups: new Map<PathId, Group>(), specs: new Map<PathId, RunSpec>() };
  gather(root.value, wanted);
  return ok(wanted);
}

function gather(
  shown: ShownGroup,
  wanted: { readonly groups: Map<PathId, Group>; readonly specs: Map<PathId, RunSpec> },
): void {
  const { apps, groups, pods, ...group } = shown;
  wanted.groups.set(group.id, group);
  for (const definition of apps) wanted.specs.set(definition.id, { kind: "app", definition });
  for (const { spec } of pods) wanted.specs.set(spec.id, { kind: "pod", definition: spec });
  for (const child of groups) gather(child, wanted);
}
