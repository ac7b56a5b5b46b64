// /v2/secrets: sets, lists and removes the secrets that services and jobs use. A secret is authorized like the service path of
// the same name. No route returns a value.
import type { SecretView } from "../../../../contract/calls/secrets.ts";
import { chargeTo } from "../../../../kernel/declarations/entry.ts";
import {
  pinOfKey,
  SECRET_VERSION_KEY_PREFIX,
  type SecretPin,
  secretVersionOf,
  versionKeyOf,
} from "../../../../kernel/secret-versions.ts";
import { CHANGE_KEYS_MAX } from "../../../runtime/limits.ts";
import {
  FrameworkError,
  type KeyStore,
  type StoreChange,
  type StoreEntry,
  type StoreRejection,
} from "../../../sdk/index.ts";
import { json, message, type Reply } from "../../../shared/api/reply.ts";
import type { ApiRequest } from "../../../shared/api/request.ts";
import { SECRET_PREFIX, secretNameOf } from "../../../shared/tasks/secrets.ts";
import type { ProcessContext } from "../context.ts";
import type { ReplyTo } from "../responses.ts";
import { type FindUsers, secretUsers } from "../secret-users.ts";

const NAME_RULE =
  "A secret's name is a path such as shop/db-password, without whitespace, control characters, or '.' and '..' as segments";

export function listSecrets(context: ProcessContext): Promise<ReplyTo<"GET /v2/secrets">> {
  return withStore(context, async (store) => {
    const { entries, restore } = await store.list(SECRET_PREFIX);
    const replaced = Map.groupBy(await listReplaced(store), ({ name }) => name);
    const usersOf = secretUsers(context);
    const secrets = entries
      .filter((entry) => context.rights?.mayViewSecret(`/${nameOf(entry)}`) ?? true)
      .map(
        (entry): SecretView => ({
          ...viewOf(nameOf(entry), secretVersionOf(entry), usersOf),
          ...(secretVersionOf(entry) === restore?.revision && { isRestored: true }),
          oldVersions: (replaced.get(nameOf(entry)) ?? []).map(({ version }) => version),
        }),
      );
    return json({ secrets });
  });
}

export async function putSecret(
  context: ProcessContext,
  request: ApiRequest,
): Promise<ReplyTo<"PUT /v2/secrets/{name}">> {
  const name = secretNameOf(request.params.name ?? "");
  if (name.split("/").some((segment) => /^\.{0,2}$|[\s\p{Cc}]/u.test(segment)))
    return message(422, NAME_RULE);
  const value = parseSecretValue(request);
  if (value === null)
    return message(400, 'Expected a JSON body such as {"value": "text"}, with a value that is not empty');
  const key = SECRET_PREFIX + name;
  return await withWritableSecret(context, name, async (store) => {
    const stored = await store.get(key);
    // A pipeline that sets its secrets in every run must not make their users outdated.
    if (stored?.secret === true && stored.value === value)
      return json({ ...viewOf(name, secretVersionOf(stored), secretUsers(context)), isUnchanged: true });
    const changed = await store.change({
      put: { [key]: { value, secret: true, ...chargeTo(name.includes("/") ? name.split("/")[0] : "") } },
      delete: [keyWithSlash(name)],
      ...audited(context, "set secret", name),
    });
    if (!changed.ok) return refusalReply(changed.error);
    const { revision } = changed.value;
    // A restart that follows the response must pin this version.
    if (context.services !== undefined && (await context.awaitSecrets?.(revision)) === false)
      return message(503, `Secret '${name}' is set, but the services have not received it yet`);
    return json(viewOf(name, revision, secretUsers(context)));
  });
}

/** The masters destroy its replaced values too. */
export function deleteSecret(
  context: ProcessContext,
  request: ApiRequest,
): Promise<ReplyTo<"DELETE /v2/secrets/{name}">> {
  const name = secretNameOf(request.params.name ?? "");
  return withWritableSecret(context, name, async (store) => {
    if ((await findSecret(store, name)) === undefined) return secretNotFound(name);
    const keys = [SECRET_PREFIX + name, keyWithSlash(name)];
    const changed = await store.change({ delete: keys, ...audited(context, "removed secret", name) });
    if (!changed.ok) return refusalReply(changed.error);
    // A release that follows the response must not find the secret in the cache.
    if (context.services !== undefined) await context.awaitSecrets?.(changed.value.revision);
    return json(viewOf(name, changed.value.revision, secretUsers(context)));
  });
}

/** Destroys all replaced values of a secret, or the one that the query names. */
export function destroyVersions(
  context: ProcessContext,
  { params, query }: ApiRequest,
): Promise<ReplyTo<"DELETE /v2/secret-versions/{name}">> {
  const name = secretNameOf(params.name ?? "");
  const only = query.get("version");
  return withWritableSecret(context, name, async (store) => {
    const current = await findSecret(store, name);
    if (current === undefined) return secretNotFound(name);
    if (only === `${secretVersionOf(current)}`)
      return message(
        409,
        `Version ${only} is the current value of '${name}'. Set a new value first, or remove the secret`,
      );
    const pins = (await listReplaced(store, `${name}@`)).filter(
      (pin) => pin.name === name && (only === null || only === `${pin.version}`),
    );
    if (only !== null && pins.length === 0) return message(404, `Secret '${name}' has no version ${only}`);
    for (let at = 0; at < pins.length; at += CHANGE_KEYS_MAX) {
      const keys = pins.slice(at, at + CHANGE_KEYS_MAX).map(versionKeyOf);
      const changed = await store.change({
        delete: keys,
        ...audited(context, "destroyed old values of secret", name),
      });
      if (!changed.ok) return refusalReply(changed.error);
    }
    const destroyed = pins.map(({ version }) => version);
    return json({ ...viewOf(name, secretVersionOf(current), secretUsers(context)), destroyed });
  });
}

export async function findSecret(store: KeyStore, name: string): Promise<StoreEntry | undefined> {
  return (await store.get(SECRET_PREFIX + name)) ?? (await store.get(keyWithSlash(name)));
}

/** `store put` may have written the name with a leading slash. */
function keyWithSlash(name: string): string {
  return `${SECRET_PREFIX}/${name}`;
}

/** Oldest first. */
async function listReplaced(store: KeyStore, prefix = ""): Promise<readonly SecretPin[]> {
  const { entries } = await store.list(SECRET_VERSION_KEY_PREFIX + prefix);
  return entries.flatMap(({ key }) => pinOfKey(key) ?? []).sort((a, b) => a.version - b.version);
}

function viewOf(name: string, version: number, usersOf: FindUsers | undefined): SecretView {
  return { name, version, ...(usersOf && { usedBy: usersOf(name, version) }) };
}

export function secretNotFound(name: string): Reply<never> {
  return message(404, `Secret '${name}' does not exist`);
}

export async function withWritableSecret<Body>(
  context: ProcessContext,
  name: string,
  action: (store: KeyStore) => Promise<Reply<Body>>,
): Promise<Reply<Body>> {
  return context.rights?.mayChange(`/${name}`) === false
    ? message(403, `Permission denied (change_services /${name})`)
    : await withStore(context, action);
}

function audited({ rights }: ProcessContext, action: string, name: string): Pick<StoreChange, "onBehalfOf"> {
  const principal = rights?.principal ?? null;
  return principal === null ? {} : { onBehalfOf: [{ principal, action, about: [`/${name}`] }] };
}

function refusalReply(error: StoreRejection): Reply<never> {
  return error.kind === "too-large" ? message(413, error.message) : message(409, "The secret has changed");
}

/** Forwards errors from the masters, such as a missing store encryption key, to the client. */
export async function withStore<Value>(
  { secretStore }: ProcessContext,
  action: (store: KeyStore) => Promise<Value>,
): Promise<Value | Reply<never>> {
  if (secretStore === undefined) return message(501, "This process has no store for secrets");
  try {
    return await action(secretStore);
  } catch (error) {
    if (!(error instanceof FrameworkError)) throw error;
    return message(error.code === "refused" ? 409 : 503, error.message);
  }
}

export function nameOf({ key }: StoreEntry): string {
  return secretNameOf(key.slice(SECRET_PREFIX.length));
}

/** Drops the parser's error, whose message would quote the secret. */
function parseSecretValue({ body }: ApiRequest): string | null {
  try {
    const { value } = JSON.parse(Buffer.from(body).toString("utf8")) as { readonly value?: unknown };
    return typeof value === "string" && value !== "" ? value : null;
  } catch {
    return null;
  }
}
