// Keeps one record for each autoscaled run spec. The record repeats the policy, because a process of an older release
// drops that field from every definition that it changes, but leaves the keys alone that it does not know.

import { isDeepEqual } from "../../../../kernel/deep-equal.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { Autoscaler, RunSpec } from "../../model.ts";
import { type Core, persist } from "../core.ts";
import { deploymentFor } from "../deployments/deployments.ts";
import { versionOf, withInstanceCount } from "../run-spec.ts";
import { amendVersion } from "../state/amend-version.ts";

export function putAutoscaler(core: Core, id: PathId, value: Autoscaler | undefined): void {
  if (isDeepEqual(core.autoscalers.get(id), value)) return;
  if (value === undefined) core.autoscalers.delete(id);
  else core.autoscalers.set(id, value);
  persist(core, { kind: "autoscaler", id, value });
}

/** A deletion must be persisted before the definition, or the next leader would restore the policy. */
export function syncAutoscaler(core: Core, id: PathId, spec: RunSpec | undefined): void {
  const [old, policy] = [core.autoscalers.get(id), spec?.definition.autoscaling];
  if (spec === undefined || policy === undefined) putAutoscaler(core, id, undefined);
  else if (old?.version !== versionOf(spec))
    putAutoscaler(core, id, { policy, version: versionOf(spec), lower: [], decisions: old?.decisions ?? [] });
}

/** Call after loading. Returns the policy to the definitions from which an older release has dropped it. */
export function restorePolicies(core: Core): void {
  for (const [id, { policy, version }] of core.autoscalers) {
    const spec = core.state.specs.get(id);
    if (spec === undefined || spec.definition.autoscaling !== undefined || versionOf(spec) <= version)
      continue;
    const history = [...(core.state.versions.get(id)?.values() ?? [])];
    const wasDeleted = history.some(({ deletedAt = "" }) => deletedAt > version);
    if (!wasDeleted) amendDefinition(core, id, (each) => withPolicy(each, policy));
  }
  for (const id of new Set([...core.autoscalers.keys(), ...core.state.specs.keys()]))
    syncAutoscaler(core, id, core.state.specs.get(id));
}

function withPolicy<Spec extends RunSpec>(spec: Spec, autoscaling: Autoscaler["policy"]): Spec {
  return { ...spec, definition: { ...spec.definition, autoscaling } };
}

/** Changes the current version in place. It starts no deployment, and adds nothing to the history of versions. */
function amendDefinition(core: Core, id: PathId, amend: (spec: RunSpec) => RunSpec): void {
  const spec = core.state.specs.get(id);
  if (spec === undefined) return;
  core.state.specs.set(id, amend(spec));
  amendVersion(core, spec, amend);
  core.dirty.add(id);
}

/** During an update, both versions get the count. The deployment's record has only their names, so it does not change. */
export function amendCount(core: Core, id: PathId, count: number): void {
  const amend = (spec: RunSpec): RunSpec => withInstanceCount(spec, count);
  amendDefinition(core, id, amend);
  const deployment = deploymentFor(core, id);
  const previous = deployment?.before.get(id);
  if (deployment === undefined || previous === undefined) return;
  core.state.deployments.set(deployment.id, {
    ...deployment,
    before: new Map(deployment.before).set(id, amendVersion(core, previous, amend)),
    after: new Map(deployment.after).set(id, core.state.specs.get(id)),
  });
}
