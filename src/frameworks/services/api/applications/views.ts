// `GET /v2/applications`, and the releases and changes in the other responses. A client sees only the parts that it may view.

import { pathOfJob } from "../../../../contract/auth/service-rules.ts";
import type { ApplicationView, PartChange, ReleaseView } from "../../../../contract/calls/releases.ts";
import { json, notFound, type Reply } from "../../../shared/api/reply.ts";
import { type ApiRequest, idParam } from "../../../shared/api/request.ts";
import { summarizeConfig } from "../../../shared/config-summary.ts";
import { diffFields } from "../../../shared/definitions/diff-fields.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { Release } from "../../core/applications/model.ts";
import { lastFinished, pathsOf, storedVersion } from "../../core/applications/parts.ts";
import { rollbackAt } from "../../core/deployments/deployments.ts";
import { failureOf } from "../../core/deployments/outcomes.ts";
import { imagesOf } from "../../core/run-spec.ts";
import { ServicePorts } from "../../core/state/service-ports.ts";
import type { RunSpec, ServicesState } from "../../model.ts";
import type { ApiContext } from "../context.ts";
import { toTimestamp } from "../render/timestamp.ts";
import type { ReplyTo } from "../responses.ts";

export function wholeState({ services }: ApiContext): ServicesState {
  return services.unrestrictedState?.() ?? services.state();
}

/** Empty unless the client may view one of the application's parts. */
export function visibleReleases(context: ApiContext, id: PathId): readonly Release[] {
  const releases = wholeState(context).applications?.get(id) ?? [];
  const { rights } = context;
  const isVisible =
    rights?.mayViewAll !== false || releases.some((each) => pathsOf(each).some(rights.mayView));
  return isVisible ? releases : [];
}

export function unknownApplication(id: PathId): Reply<never> {
  return notFound(`Application '${id}' does not exist`);
}

export function listApplications(context: ApiContext): ReplyTo<"GET /v2/applications"> {
  const ids = [...(wholeState(context).applications?.keys() ?? [])].sort();
  const applications = ids.flatMap((id) => {
    const releases = visibleReleases(context, id);
    return releases.length === 0 ? [] : renderApplication(context, id, releases, releases.slice(-1));
  });
  return json({ applications });
}

export function getApplication(
  context: ApiContext,
  request: ApiRequest,
): ReplyTo<"GET /v2/applications/{id+}"> {
  const id = idParam(request);
  const releases = visibleReleases(context, id);
  if (releases.length === 0) return unknownApplication(id);
  const number = request.query.get("release");
  const shown = releases.filter((each) => number === null || each.number === Number(number));
  if (shown.length === 0) return notFound(`${id} has no release ${number}`);
  return json(renderApplication(context, id, releases, shown));
}

function renderApplication(
  context: ApiContext,
  id: PathId,
  all: readonly Release[],
  shown: readonly Release[],
): ApplicationView {
  const current = lastFinished(all)?.number;
  const releases = shown.toReversed().map((each) => renderRelease(context, each));
  return { id, ...(current !== undefined && { current }), releases };
}

export function renderRelease(context: ApiContext, release: Release): ReleaseView {
  const { application, number, kind, restores, version, createdBy, deployment } = release;
  const state = wholeState(context);
  const mayView = context.rights?.mayView ?? (() => true);
  const { status, reason } = statusOf(state, release);
  const expiry = state.applications?.get(application)?.at(-1)?.expiry;
  const services = Object.entries(release.services).filter(([id]) => mayView(id));
  return {
    application,
    number,
    kind,
    ...(restores !== undefined && { restores }),
    createdAt: version,
    ...(createdBy !== undefined && { createdBy }),
    status,
    ...(reason !== undefined && pathsOf(release).every(mayView) && { reason }),
    ...(deployment && { deployment }),
    ...(expiry && { expiresAt: toTimestamp(expiry.at) }),
    services: services.map(([id, each]) => ({
      id,
      version: each,
      images: digestsOf(storedVersion(state, id, each)),
    })),
    jobs: release.jobs.map(({ id }) => id).filter((id) => mayView(pathOfJob(id))),
  };
}

function statusOf(
  state: ServicesState,
  { outcome, reason, before, isServed }: Release,
): { readonly status: ReleaseView["status"]; readonly reason?: string | undefined } {
  if (outcome !== undefined || isServed) return { status: outcome ?? "running", reason };
  for (const deployment of state.deployments.values()) {
    for (const { specId } of deployment.steps[deployment.step] ?? []) {
      if (before[specId] === undefined) continue;
      if (deployment.pausedAt !== undefined) return { status: "paused" };
      const failure = rollbackAt(deployment) === undefined ? failureOf(state, deployment, specId) : undefined;
      if (failure !== undefined) return { status: "failing", reason: `${specId}: ${failure.message}` };
    }
  }
  return { status: "running" };
}

function digestsOf(spec: RunSpec | undefined): Readonly<Record<string, string | null>> {
  const digests = new Map(Object.entries(spec?.imagePolicy?.digests ?? {}));
  const images = spec === undefined ? [] : imagesOf(spec);
  return Object.fromEntries(images.map(({ name }) => [name, digests.get(name) ?? null]));
}

/** The digests are compared only if `next` has some, because a new version learns them from its first task. */
export function serviceChange(id: PathId, old: RunSpec | undefined, next: RunSpec | undefined): PartChange {
  if (old === undefined || next === undefined)
    return { part: "service", id, kind: old === undefined ? "new" : "deleted", fields: [] };
  const fieldsOf = (spec: RunSpec): object => {
    const { definition } = new ServicePorts().assign(spec, old);
    const { version: _, versionInfo: __, ...fields } = { versionInfo: undefined, ...definition };
    const digests = next.imagePolicy?.digests && (spec.imagePolicy?.digests ?? {});
    return { ...fields, digests, secretVersions: spec.secretVersions ?? {} };
  };
  const fields = diffFields(fieldsOf(old), fieldsOf(next), summarizeConfig);
  return { part: "service", id, kind: "changed", fields };
}
