// Handlers for the version history of apps and pods.

import { json, message, notFound, type Reply } from "../../../shared/api/reply.ts";
import { type ApiRequest, idParam, queryFlag } from "../../../shared/api/request.ts";
import { renderAppDefinition, renderPodDefinition } from "../../definitions/index.ts";
import type { RunSpec } from "../../model.ts";
import type { ApiContext } from "../context.ts";
import { removalMessage } from "../version-history.ts";
import { appOf, podOf } from "./apply-edit.ts";
import { unknownApp } from "./apps.ts";

export function listAppVersions({ services }: ApiContext, request: ApiRequest): Reply {
  const { desired, versions } = services.state();
  const id = idParam(request);
  if (appOf(desired, id) === undefined) return unknownApp(id);
  return json({ versions: versionList(versions.get(id), request) });
}

/** Newest first. `healthy=true`, which Marathon does not have, lists only versions that were fully healthy. */
function versionList(
  versions: ReadonlyMap<string, RunSpec> | undefined,
  request: ApiRequest,
): readonly string[] {
  const isFiltered = queryFlag(request, "healthy");
  return [...(versions ?? [])]
    .flatMap(([version, spec]) => (isFiltered && !spec.wasHealthy ? [] : version))
    .reverse();
}

export function getAppVersion({ services }: ApiContext, request: ApiRequest): Reply {
  const version = versionParam(request);
  if (version === null) return invalidTimestamp(request);
  const id = idParam(request);
  const spec = services.state().versions.get(id)?.get(version);
  if (spec?.kind !== "app")
    return notFound(
      removalMessage(services.state(), id, version) ?? `App '${id}' does not exist in version ${version}`,
    );
  return json(renderAppDefinition(spec.definition));
}

export function listPodVersions({ services }: ApiContext, request: ApiRequest): Reply {
  const { desired, versions } = services.state();
  const id = idParam(request);
  return podOf(desired, id) === undefined ? unknownPod(id) : json(versionList(versions.get(id), request));
}

export function getPodVersion({ services }: ApiContext, request: ApiRequest): Reply {
  const version = versionParam(request);
  if (version === null) return invalidTimestamp(request);
  const spec = services.state().versions.get(idParam(request))?.get(version);
  if (spec?.kind === "pod") return json(renderPodDefinition(spec.definition));
  const removal = removalMessage(services.state(), idParam(request), version);
  return removal === undefined ? unknownPod(idParam(request)) : notFound(removal);
}

export function unknownPod(id: string): Reply {
  return notFound(`Pod '${id}' does not exist`);
}

/** Normalizes the version in the path. Returns null if it is not a timestamp. */
export function versionParam({ params }: ApiRequest): string | null {
  const time = Date.parse(params.version ?? "");
  return Number.isNaN(time) ? null : new Date(time).toISOString();
}

export function invalidTimestamp({ params }: ApiRequest): Reply {
  return message(422, `Invalid timestamp provided '${params.version}'. Expecting ISO-8601 datetime string.`);
}
