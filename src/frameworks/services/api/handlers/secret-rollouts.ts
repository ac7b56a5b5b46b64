// /v2/secret-rollouts: gives the current value of a secret to the services and jobs that have an older one.
import type { ReleaseResponse } from "../../../../contract/calls/releases.ts";
import type { SecretRollout, SecretUser } from "../../../../contract/calls/secrets.ts";
import { ok } from "../../../../kernel/result.ts";
import { secretVersionOf } from "../../../../kernel/secret-versions.ts";
import { closestMatch } from "../../../../kernel/suggest.ts";
import { json, message, type Reply } from "../../../shared/api/reply.ts";
import type { ApiRequest } from "../../../shared/api/request.ts";
import { secretNameOf } from "../../../shared/tasks/secrets.ts";
import { ownersOf, releaseStateOf } from "../../core/applications/parts.ts";
import { releaseAgain } from "../applications/apply.ts";
import { wholeState } from "../applications/views.ts";
import { combinedRequirements } from "../auth/restricted-services.ts";
import type { ApiContext } from "../context.ts";
import { changeErrorReply, deploymentIdOf } from "../deployment-replies.ts";
import { checkNamespaceRules } from "../guards/namespaces.ts";
import { changeIfReplaceable } from "../guards/replacements.ts";
import type { ReplyTo } from "../responses.ts";
import { secretUsers } from "../secret-users.ts";
import { conflictOptions } from "./apply-edit.ts";
import { findSecret, secretNotFound, withWritableSecret } from "./secrets.ts";

/** What one part of a rollout has started, and whom it has left out. */
type Started = Partial<Pick<SecretRollout, "releases" | "deployment" | "refused">>;

/** Each application gets a release of its own, so that a refusal or a failure in one leaves the others alone. */
export function rollOutSecret(
  context: ApiContext,
  request: ApiRequest,
): Promise<ReplyTo<"POST /v2/secret-rollouts/{name}">> {
  const name = secretNameOf(request.params.name ?? "");
  return withWritableSecret(context, name, async (store) => {
    const entry = await findSecret(store, name);
    if (entry === undefined) return secretNotFound(name);
    const version = secretVersionOf(entry);
    const isKnown = (await context.awaitSecrets?.(entry.version)) ?? true;
    const users = isKnown
      ? secretUsers(context)?.(name, version).filter(({ isOutdated }) => isOutdated)
      : undefined;
    if (users === undefined) return message(503, "The jobs or the secrets are not available yet");
    const used = usedSecrets(context);
    if (!used.includes(name)) return unusedReply(name, used);
    const owners = ownersOf(releaseStateOf(wholeState(context)));
    const byApplication = Map.groupBy(
      users,
      ({ kind, id }) => (kind === "job" ? owners.jobs : owners.services).get(id)?.application,
    );
    const started: Started[] = [];
    for (const [application, parts] of byApplication)
      started.push(await (application === undefined ? restart : release)(context, request, parts));
    const refused = started.flatMap(({ refused = [] }) => refused);
    const { deployment } = started.find((each) => each.deployment !== undefined) ?? {};
    return json({
      name,
      version,
      releases: started.flatMap(({ releases = [] }) => releases),
      ...(deployment && { deployment }),
      updated: users.filter(({ kind, id }) => !refused.some((each) => each.kind === kind && each.id === id)),
      refused,
    });
  });
}

/** The secrets of the services and jobs that the client may view, including certificates. */
function usedSecrets({ services, jobSecrets, rights }: ApiContext): readonly string[] {
  const { secrets } = combinedRequirements([...services.state().desired.specs.values()]);
  const jobs = (jobSecrets?.list() ?? []).filter(({ path }) => rights?.mayView(path) ?? true);
  return [...new Set([...secrets.map(secretNameOf), ...jobs.flatMap(({ names }) => names)])];
}

function unusedReply(name: string, used: readonly string[]): Reply<never> {
  const nearest = closestMatch(name, used);
  const hint = nearest === null ? "see tepui secret ls" : `did you mean ${nearest}?`;
  return message(422, `No service or job that you may view uses secret '${name}'; ${hint}`);
}

async function release(
  context: ApiContext,
  request: ApiRequest,
  parts: readonly SecretUser[],
): Promise<Started> {
  const reply = await releaseAgain(context, request, {
    services: idsOf(parts, "service"),
    jobs: idsOf(parts, "job"),
  });
  if (reply.status >= 300) return refusedWith(reply, parts);
  const { release } = bodyOf(reply) as ReleaseResponse;
  return { releases: release === undefined ? [] : [release] };
}

/** The services restart in one deployment. If that is refused, the jobs stay as they are too. */
async function restart(
  context: ApiContext,
  request: ApiRequest,
  users: readonly SecretUser[],
): Promise<Started> {
  const { rights, settings, jobSecrets } = context;
  const ids = idsOf(users, "service").filter((id) => rights?.mayChange(id) ?? true);
  const changed =
    ids.length === 0
      ? undefined
      : await changeIfReplaceable(
          context,
          (desired) => checkNamespaceRules(desired, ok(desired), settings.namespaces, ids),
          { ...conflictOptions(request), isScoped: true, restart: ids },
        );
  if (changed?.ok === false) return refusedWith(changeErrorReply(changed.error), users);
  const refused: SecretRollout["refused"][number][] = [];
  for (const user of users) {
    const message =
      user.kind === "job"
        ? await jobSecrets?.refresh(user.id, { rights, namespaces: () => settings.namespaces })
        : rights?.checkChange(user.id)?.body.message;
    if (message !== undefined) refused.push({ ...user, message });
  }
  const deployment = changed && {
    deploymentId: deploymentIdOf(changed.value),
    version: changed.value.version,
  };
  return { refused, ...(deployment && { deployment }) };
}

function idsOf(users: readonly SecretUser[], kind: SecretUser["kind"]): readonly string[] {
  return users.filter((each) => each.kind === kind).map(({ id }) => id);
}

function refusedWith(reply: Reply, users: readonly SecretUser[]): Started {
  const body = bodyOf(reply) as { readonly message: string; readonly deployments?: unknown };
  const message =
    body.deployments === undefined
      ? body.message
      : "a deployment is in progress; wait for it, or use --force";
  return { refused: users.map((user) => ({ ...user, message })) };
}

function bodyOf({ content }: Reply): unknown {
  return content?.kind === "json" ? content.value : {};
}
