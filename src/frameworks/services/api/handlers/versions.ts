// Handlers for the version history of apps and pods.
import { showApp, showPod } from "../../definitions/index.ts";
import type { RunSpec } from "../../model.ts";
import type { ApiContext } from "../context.ts";
import { json, message, nothingThere, type Reply } from "../reply.ts";
import { type ApiRequest, flag, idIn } from "../request.ts";
import { unknownApp } from "./apps.ts";
import { appOf, podOf } from "./changing.ts";

export function appVersions({ services }: ApiContext, request: ApiRequest): Reply {
  const { wanted, versions } = services.state();
  const id = idIn(request);
  if (appOf(wanted, id) === undefined) return unknownApp(id);
  return json({ versions: versionList(versions.get(id), request) });
}

/** Newest first. `healthy=true`, which Marathon does not have, lists only versions that were fully healthy. */
function versionList(
  versions: ReadonlyMap<string, RunSpec> | undefined,
  request: ApiRequest,
): readonly string[] {
  const isFiltered = flag(request, "healthy");
  return [...(versions ?? [])]
    .flatMap(([version, spec]) => (isFiltered && !spec.wasHealthy ? [] : version))
    .reverse();
}

export function appVersion({ services }: ApiContext, request: ApiRequest): Reply {
  const version = versionIn(request);
  if (version === null) return noTimestamp(request);
  const id = idIn(request);
  const spec = services.state().versions.get(id)?.get(version);
  if (spec?.kind !== "app") return nothingThere(`App '${id}' does not exist in version ${version}`);
  return json(showApp(spec.definition));
}

export function podVersions({ services }: ApiContext, request: ApiRequest): Reply {
  const { wanted, versions } = services.state();
  const id = idIn(request);
  return podOf(wanted, id) === undefined ? unknownPod(id) : json(versionList(versions.get(id), request));
}

export function podVersion({ services }: ApiContext, request: ApiRequest): Reply {
  const version = versionIn(request);
  if (version === null) return noTimestamp(request);
  const spec = services.state().versions.get(idIn(request))?.get(version);
  return spec?.kind === "pod" ? json(showPod(spec.definition)) : unknownPod(idIn(request));
}

export function unknownPod(id: string): Reply {
  return nothingThere(`Pod '${id}' does not exist`);
}

/** Normalizes the version in the path. Returns null if it is not a timestamp. */
export function versionIn({ named }: ApiRequest): string | null {
  const time = Date.parse(named.version ?? "");
  return Number.isNaN(time) ? null : new Date(time).toISOString();
}

export function noTimestamp({ named }: ApiRequest): Reply {
  return message(422, `Invalid timestamp provided '${named.version}'. Expecting ISO-8601 datetime string.`);
}
