// /v2/secret-rollouts: gives the current value of a secret to the services and jobs that have an older one.
import type { SecretRollout, SecretUser } from "../../../../contract/calls/secrets.ts";
import { ok } from "../../../../kernel/result.ts";
import { secretVersionOf } from "../../../../kernel/secret-versions.ts";
import { json, message, type Reply } from "../../../shared/api/reply.ts";
import type { ApiRequest } from "../../../shared/api/request.ts";
import { secretNameOf } from "../../../shared/tasks/secrets.ts";
import type { ApiContext } from "../context.ts";
import { changeErrorReply, deploymentIdOf } from "../deployment-replies.ts";
import { checkNamespaceRules } from "../guards/namespaces.ts";
import { changeIfReplaceable } from "../guards/replacements.ts";
import { secretUsers } from "../secret-users.ts";
import { conflictOptions } from "./apply-edit.ts";
import { findSecret, secretNotFound, withWritableSecret } from "./secrets.ts";

export function rollOutSecret(context: ApiContext, request: ApiRequest): Promise<Reply> {
  const name = secretNameOf(request.params.name ?? "");
  return withWritableSecret(context, name, async (store) => {
    const entry = await findSecret(store, name);
    if (entry === undefined) return secretNotFound(name);
    const version = secretVersionOf(entry);
    const users =
      (await context.awaitSecrets?.(entry.version)) === false
        ? undefined
        : secretUsers(context)?.(name, version);
    if (users === undefined) return message(503, "The jobs or the secrets are not available yet");
    return await rollOut(
      context,
      request,
      { name, version },
      users.filter(({ isOutdated }) => isOutdated),
    );
  });
}

/** The services restart in one deployment. If that is refused, the jobs stay as they are too. */
async function rollOut(
  context: ApiContext,
  request: ApiRequest,
  secret: Pick<SecretRollout, "name" | "version">,
  users: readonly SecretUser[],
): Promise<Reply> {
  const { rights, settings, jobSecrets } = context;
  const refusals = new Map<SecretUser, string | undefined>();
  const services = users.filter(({ kind }) => kind === "service");
  for (const user of services) refusals.set(user, rights?.checkChange(user.id)?.body.message);
  const restart = services.filter((user) => refusals.get(user) === undefined).map(({ id }) => id);
  const changed =
    restart.length === 0
      ? undefined
      : await changeIfReplaceable(
          context,
          (desired) => checkNamespaceRules(desired, ok(desired), settings.namespaces, restart),
          { ...conflictOptions(request), isScoped: true, restart },
        );
  if (changed?.ok === false) return changeErrorReply(changed.error);
  for (const user of users.filter(({ kind }) => kind === "job"))
    refusals.set(user, await jobSecrets?.refresh(user.id, { rights, namespaces: () => settings.namespaces }));
  return json({
    ...secret,
    ...(changed && {
      deployment: { deploymentId: deploymentIdOf(changed.value), version: changed.value.version },
    }),
    updated: users.filter((user) => refusals.get(user) === undefined),
    refused: [...refusals].flatMap(([user, message]) => (message === undefined ? [] : { ...user, message })),
  } satisfies SecretRollout);
}
