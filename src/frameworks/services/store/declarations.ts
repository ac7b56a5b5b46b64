// What the masters need to know about the core's entries: whose they are, which tasks are not ready, and which images to keep.

import { namespaceNameOf } from "../../../contract/auth/namespaces.ts";
import { DECLARATION_ITEMS_MAX, digestsIn, withinLimits } from "../../../kernel/declarations/entry.ts";
import { declareObject } from "../../../kernel/declarations/objects.ts";
import { declareSecrets } from "../../../kernel/secret-versions.ts";
import type { Declaration } from "../../sdk/index.ts";
import type { Release } from "../core/applications/model.ts";
import { pathsOf } from "../core/applications/parts.ts";
import { hasVolumes } from "../core/instances/instances.ts";
import { containerHasHealthCheck, imagesOf } from "../core/run-spec.ts";
import type { StateEntry } from "../core/state/entries.ts";
import type { Deployment, Instance, RunSpec } from "../model.ts";

export function declarationOf(entry: StateEntry): Declaration {
  // Every reader needs the framework's id, to find the tasks.
  if (entry.kind === "framework" || entry.value === undefined) return { paths: [] };
  if (entry.kind === "instance") return instanceDeclaration(entry.value, entry.spec);
  if (entry.kind === "expunged") return { paths: [entry.value.specId] };
  if (entry.kind === "deployment") return deploymentDeclaration(entry.value);
  if (entry.kind === "release") return releaseDeclaration(entry.value);
  if (entry.kind === "wanted") return { paths: [entry.id], ...declareObject("service", entry.id) };
  if (entry.kind !== "spec") return { paths: [entry.id] };
  const images = pinnedImages(entry.value);
  const secrets = declareSecrets([entry.value.secretVersions]);
  return { paths: [entry.id], ...(images.length > 0 && { images }), ...secrets };
}

/** A task with checks is pending from its launch on, because DNS sees it running before the services do. */
function instanceDeclaration(instance: Instance, spec: RunSpec | undefined): Declaration {
  const { specId, condition, tasks, goal } = instance;
  const [pendingTasks, unreadyTasks]: [string[], string[]] = [[], []];
  for (const [container, { id, health, isReady, hasImageCheck = false }] of Object.entries(tasks)) {
    const hasChecks = hasImageCheck || (spec !== undefined && containerHasHealthCheck(spec, container));
    if (isReady === false || health?.isHealthy === false) unreadyTasks.push(id);
    else if (hasChecks && health === undefined && condition !== "Scheduled") pendingTasks.push(id);
  }
  return {
    paths: [specId],
    ...(hasVolumes(instance) && goal !== "Decommissioned"
      ? declareObject("service-volume", specId)
      : { objects: [] }),
    ...(pendingTasks.length === 0 ? undefined : { pendingTasks: withinLimits(pendingTasks) }),
    ...(unreadyTasks.length === 0 ? undefined : { unreadyTasks: withinLimits(unreadyTasks) }),
  };
}

/** A deployment of more services than a declaration can list is hidden from users who may view only some paths. */
function deploymentDeclaration({ steps }: Deployment): Declaration {
  const paths = [...new Set(steps.flat().map(({ specId }) => specId))];
  return paths.length === 0 || paths.length > DECLARATION_ITEMS_MAX ? {} : { paths };
}

/** The stored versions of its services keep their own images and secrets. */
function releaseDeclaration(release: Release): Declaration {
  const paths = pathsOf(release);
  return {
    ...(paths.length > 0 && paths.length <= DECLARATION_ITEMS_MAX && { paths }),
    chargedTo: [namespaceNameOf(release.application)],
    ...declareSecrets(release.jobs.map(({ secretVersions }) => secretVersions)),
  };
}

function pinnedImages(spec: RunSpec): readonly string[] {
  const references = [
    ...Object.values(spec.imagePolicy?.digests ?? {}),
    ...imagesOf(spec).map(({ name }) => name),
  ];
  return digestsIn(references);
}
