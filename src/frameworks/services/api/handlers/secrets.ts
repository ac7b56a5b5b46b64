// /v2/secrets: sets, lists and removes the secrets that services and jobs use. A secret is authorized like the service path of
// the same name. No route returns a value.
import { chargeTo } from "../../../../kernel/declarations/entry.ts";
import { FrameworkError, type KeyStore, type StoreChange, type StoreEntry } from "../../../sdk/index.ts";
import { json, message, type Reply } from "../../../shared/api/reply.ts";
import type { ApiRequest } from "../../../shared/api/request.ts";
import { SECRET_PREFIX, secretNameOf } from "../../../shared/tasks/secrets.ts";
import type { ProcessContext } from "../context.ts";

const NAME_RULE =
  "A secret's name is a path such as shop/db-password, without whitespace, control characters, or '.' and '..' as segments";

export function listSecrets(context: ProcessContext): Promise<Reply> {
  return withStore(context, async (store) => {
    const { entries, restore } = await store.list(SECRET_PREFIX);
    const secrets = entries
      .map((entry) => ({
        name: nameOf(entry),
        version: entry.version,
        ...(entry.version === restore?.revision && { isRestored: true }),
      }))
      .filter(({ name }) => context.rights?.mayViewSecret(`/${name}`) ?? true);
    return json({ secrets });
  });
}

export async function putSecret(context: ProcessContext, request: ApiRequest): Promise<Reply> {
  const name = secretNameOf(request.params.name ?? "");
  if (name.split("/").some((segment) => /^\.{0,2}$|[\s\p{Cc}]/u.test(segment)))
    return message(422, NAME_RULE);
  const value = parseSecretValue(request);
  if (value === null)
    return message(400, 'Expected a JSON body such as {"value": "text"}, with a value that is not empty');
  const key = SECRET_PREFIX + name;
  return await withWritableSecret(context, name, (store, keys) =>
    commit(
      store,
      {
        put: { [key]: { value, secret: true, ...chargeTo(name.includes("/") ? name.split("/")[0] : "") } },
        delete: keys.filter((each) => each !== key),
        ...audited(context, "set secret", name),
      },
      name,
    ),
  );
}

export function deleteSecret(context: ProcessContext, request: ApiRequest): Promise<Reply> {
  const name = secretNameOf(request.params.name ?? "");
  return withWritableSecret(context, name, async (store, keys) =>
    keys.length === 0
      ? message(404, `Secret '${name}' does not exist`)
      : await commit(store, { delete: keys, ...audited(context, "removed secret", name) }, name),
  );
}

/** @param action receives all keys that hold the secret, since `store put` may have written one with a leading slash */
async function withWritableSecret(
  context: ProcessContext,
  name: string,
  action: (store: KeyStore, keys: readonly string[]) => Promise<Reply>,
): Promise<Reply> {
  if (context.rights?.mayChange(`/${name}`) === false)
    return message(403, `Permission denied (change_services /${name})`);
  return await withStore(context, async (store) => {
    const { entries } = await store.list(SECRET_PREFIX);
    return await action(
      store,
      entries.filter((entry) => nameOf(entry) === name).map(({ key }) => key),
    );
  });
}

function audited({ rights }: ProcessContext, action: string, name: string): Pick<StoreChange, "onBehalfOf"> {
  const principal = rights?.principal ?? null;
  return principal === null ? {} : { onBehalfOf: [{ principal, action, about: [`/${name}`] }] };
}

async function commit(store: KeyStore, storeChange: StoreChange, name: string): Promise<Reply> {
  const result = await store.change(storeChange);
  if (result.ok) return json({ name, version: result.value.revision });
  return result.error.kind === "too-large"
    ? message(413, result.error.message)
    : message(409, "The secret has changed");
}

/** Forwards errors from the masters, such as a missing store encryption key, to the client. */
async function withStore(
  { secretStore }: ProcessContext,
  action: (store: KeyStore) => Promise<Reply>,
): Promise<Reply> {
  if (secretStore === undefined) return message(501, "This process has no store for secrets");
  try {
    return await action(secretStore);
  } catch (error) {
    if (!(error instanceof FrameworkError)) throw error;
    return message(error.code === "refused" ? 409 : 503, error.message);
  }
}

function nameOf({ key }: StoreEntry): string {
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
