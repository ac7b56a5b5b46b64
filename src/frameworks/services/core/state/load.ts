// Restores the core from the store, at whichever point the previous leader stopped writing.

import { formatTimestamp, parseTimestamp } from "../../../../kernel/timestamps.ts";
import { upgradeLoadedState } from "../../../../migrations/frameworks/services/core/loaded-state.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { Deployment, RunSpec } from "../../model.ts";
import { resumeReleases } from "../applications/progress.ts";
import { setRelease } from "../applications/records.ts";
import { syncAutoscalers } from "../autoscaling/records.ts";
import { type Core, persist } from "../core.ts";
import { resumeDeployment } from "../deployments/deployments.ts";
import { indexExpunged } from "../instances/expunged.ts";
import { addIndexes } from "../instances/instances.ts";
import { roleOf, versionOf } from "../run-spec.ts";
import type { StateEntry } from "./entries.ts";

export function load(core: Core, entries: Iterable<StateEntry>): void {
  const desiredVersions = new Map<PathId, string>();
  const deployments: Deployment[] = [];
  const specs: (readonly [PathId, string, RunSpec])[] = [];
  for (const entry of entries) {
    if (entry.value === undefined) continue;
    if (entry.kind === "framework") core.state.frameworkId = entry.value;
    else if (entry.kind === "group") core.state.groups.set(entry.id, entry.value);
    else if (entry.kind === "spec") specs.push([entry.id, entry.version, entry.value]);
    else if (entry.kind === "wanted") desiredVersions.set(entry.id, entry.value);
    else if (entry.kind === "instance") core.state.putInstance(entry.value);
    else if (entry.kind === "expunged") indexExpunged(core, entry.value);
    else if (entry.kind === "deployment") deployments.push(entry.value);
    else if (entry.kind === "release") setRelease(core, entry.value);
    else if (entry.kind === "delay") core.state.delays.set(entry.id, entry.value);
    else if (entry.kind === "autoscaler") core.autoscalers.set(entry.id, entry.value);
    else if (entry.kind === "skips") core.skips.set(entry.id, entry.value);
    else core.state.lastFailures.set(entry.id, entry.value);
  }
  for (const { version } of core.state.groups.values())
    core.versionMs = Math.max(core.versionMs, parseTimestamp(version));
  if (!core.state.groups.has("/")) {
    core.state.groups.set("/", { id: "/", dependencies: [], version: formatTimestamp(core.wallMs) });
  }
  loadVersions(core, specs, desiredVersions);
  resumeDeployments(core, deployments, desiredVersions);
  resumeReleases(core);
  upgradeLoadedState(core);
  syncAutoscalers(core);
  for (const spec of core.state.specs.values()) {
    core.servicePorts.use(spec);
    core.offerControl.addRole(roleOf(spec));
  }
  for (const instance of core.state.instances.values()) addIndexes(core, instance);
  for (const id of [...core.state.specs.keys(), ...core.state.instancesOf.keys(), ...core.expungedOf.keys()])
    core.dirty.add(id);
}

function loadVersions(
  core: Core,
  specs: (readonly [PathId, string, RunSpec])[],
  desiredVersions: ReadonlyMap<PathId, string>,
): void {
  for (const [id, version, spec] of specs.sort(([, a], [, b]) => (a < b ? -1 : 1))) {
    core.state.putVersion(id, version, spec);
    core.versionMs = Math.max(core.versionMs, parseTimestamp(spec.deletedAt ?? version));
    if (desiredVersions.get(id) === version) core.state.specs.set(id, spec);
  }
}

/**
 * A change is committed once its deployment is persisted. Its `wanted` entries may be missing, and are rewritten here.
 */
function resumeDeployments(
  core: Core,
  deployments: Deployment[],
  desiredVersions: ReadonlyMap<PathId, string>,
): void {
  for (const deployment of deployments.sort((a, b) => (a.version < b.version ? -1 : 1))) {
    core.versionMs = Math.max(core.versionMs, parseTimestamp(deployment.version));
    for (const [id, after] of deployment.after) {
      const spec = after && (core.state.versions.get(id)?.get(versionOf(after)) ?? after);
      if (spec === undefined) core.state.specs.delete(id);
      else core.state.specs.set(id, spec);
      const version = spec && versionOf(spec);
      if (desiredVersions.get(id) !== version) persist(core, { kind: "wanted", id, value: version });
    }
    resumeDeployment(core, deployment);
  }
}
