// Restores the core from the store, at whichever point the previous leader stopped writing.
import type { PathId } from "../definitions/types.ts";
import type { Deployment, RunSpec } from "../model.ts";
import { type Core, keep } from "./core.ts";
import { resumeDeployment } from "./deployments.ts";
import { addIndexes } from "./instances.ts";
import type { Kept } from "./kept.ts";
import { roleOf, versionOf } from "./spec.ts";
import { readTime, writeTime } from "./wall-time.ts";

export function load(core: Core, entries: Iterable<Kept>): void {
  const wanted = new Map<PathId, string>();
  const deployments: Deployment[] = [];
  const specs: (readonly [PathId, string, RunSpec])[] = [];
  for (const entry of entries) {
    if (entry.value === undefined) continue;
    if (entry.kind === "framework") core.book.frameworkId = entry.value;
    else if (entry.kind === "group") core.book.groups.set(entry.id, entry.value);
    else if (entry.kind === "spec") specs.push([entry.id, entry.version, entry.value]);
    else if (entry.kind === "wanted") wanted.set(entry.id, entry.value);
    else if (entry.kind === "instance") core.book.putInstance(entry.value);
    else if (entry.kind === "deployment") deployments.push(entry.value);
    else if (entry.kind === "delay") core.book.delays.set(entry.id, entry.value);
    else core.book.lastFailures.set(entry.id, entry.value);
  }
  if (!core.book.groups.has("/")) {
    core.book.groups.set("/", { id: "/", dependencies: [], version: writeTime(core.nowMs) });
  }
  loadVersions(core, specs, wanted);
  resume(core, deployments, wanted);
  for (const spec of core.book.specs.values()) {
    core.servicePorts.use(spec);
    core.demand.roles.add(roleOf(spec));
  }
  for (const instance of core.book.instances.values()) addIndexes(core, instance);
  for (const id of [...core.book.specs.keys(), ...core.book.instancesOf.keys()]) core.untended.add(id);
}

function loadVersions(
  core: Core,
  specs: (readonly [PathId, string, RunSpec])[],
  wanted: ReadonlyMap<PathId, string>,
): void {
  for (const [id, version, spec] of specs.sort(([, a], [, b]) => (a < b ? -1 : 1))) {
    core.book.putVersion(id, version, spec);
    core.versionMs = Math.max(core.versionMs, readTime(version));
    if (wanted.get(id) === version) core.book.specs.set(id, spec);
  }
}

/**
 * A change is committed once its deployment is persisted. Its `wanted` entries may be missing, and are rewritten here.
 */
function resume(core: Core, deployments: Deployment[], wanted: ReadonlyMap<PathId, string>): void {
  for (const deployment of deployments.sort((a, b) => (a.version < b.version ? -1 : 1))) {
    core.versionMs = Math.max(core.versionMs, readTime(deployment.version));
    for (const [id, after] of deployment.after) {
      const spec = after && (core.book.versions.get(id)?.get(versionOf(after)) ?? after);
      if (spec === undefined) core.book.specs.delete(id);
      else core.book.specs.set(id, spec);
      const version = spec && versionOf(spec);
      if (wanted.get(id) !== version) keep(core, { kind: "wanted", id, value: version });
    }
    resumeDeployment(core, deployment);
  }
}
