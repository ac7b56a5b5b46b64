// The marks, the versions and the users of secrets. Nothing here reads a secret's value.

import type { Secrets } from "../../frameworks/shared/definitions/types.ts";
import { SECRET_PREFIX, SERVICES_STORE, secretNameOf } from "../../frameworks/shared/tasks/secrets.ts";
import { pinOfKey, secretVersionOf } from "../../kernel/secret-versions.ts";
import { findBuiltInStore, isBuiltInPrincipal, isBuiltInStore } from "../../state/built-in/principal.ts";
import type { EventOf } from "../../state/events.ts";
import type { ClusterState } from "../../state/model.ts";
import type { ReadFilter } from "../../state/read-filter.ts";
import { isSecretKey, isSecretStore, SECRET_STORE } from "../../state/secrets/store.ts";
import { findStore } from "../../state/stores.ts";
import { definitionsWithSecrets } from "../views/definition.ts";
import type { MarkContent } from "./model.ts";
import { atPath } from "./subjects.ts";

export function secretMarks(
  { store, put, deleted, askedBy }: EventOf<"StoreChanged">,
  state: ClusterState,
): readonly MarkContent[] {
  if (!isSecretStore(store) && store.name !== SERVICES_STORE) return [];
  const written = put.filter(({ key }) => isSecretKey(key)).map(({ key }) => pathOfKey(key));
  const paths = [...written, ...deleted.filter(isSecretKey).map(pathOfKey)];
  const destroyed = deleted.flatMap((key) => pinOfKey(key) ?? []);
  if (paths.length + destroyed.length === 0 || !(isSecretStore(store) || isBuiltInStore(state, store)))
    return [];
  const versions = secretVersions(state);
  const users = secretUsers(state);
  const markOf = (path: string) =>
    ({
      access: atPath("secret", path).access,
      subject: { type: "secret", id: path, name: `Secret ${path.slice(1)}` },
      kind: "order",
      severity: "neutral",
      by: askedBy === undefined || isBuiltInPrincipal(state, askedBy) ? undefined : askedBy,
    }) as const;
  const changes = [...new Set(paths)].map(
    (path): MarkContent => ({
      ...markOf(path),
      action: !written.includes(path) ? "removed" : versions.has(path) ? "changed" : "created",
      // The state is the one before the event.
      ...(written.includes(path) && { detail: `version ${state.eventCount + 1}` }),
      change: { kind: written.includes(path) ? "definition" : "deletion", fields: [] },
      users: users.get(path) ?? [],
    }),
  );
  return [
    ...changes,
    ...destroyed.map(({ name, version }) => ({
      ...markOf(`/${name}`),
      action: `version ${version} destroyed`,
    })),
  ];
}

export function canViewSecret(filter: ReadFilter | null, path: string): boolean {
  return filter?.canViewSecret(path) ?? true;
}

/** By path. Older log formats keep the secrets in the services' store. */
export function secretVersions(state: ClusterState): ReadonlyMap<string, number> {
  const { entries = [] } =
    findStore(state.stores, SECRET_STORE) ?? findBuiltInStore(state, SERVICES_STORE) ?? {};
  return new Map(
    [...entries]
      .filter(([key]) => isSecretKey(key))
      .map(([key, entry]) => [pathOfKey(key), secretVersionOf(entry)]),
  );
}

/** The paths of the services and jobs that refer to each secret. Compressed definitions are not read. */
export function secretUsers(state: ClusterState): ReadonlyMap<string, readonly string[]> {
  const users = new Map<string, string[]>();
  for (const [user, definition] of definitionsWithSecrets(state))
    for (const path of secretPathsOf(definition)) users.set(path, [...(users.get(path) ?? []), user]);
  return users;
}

export function secretPathsOf(definition: object): readonly string[] {
  const { secrets = {} } = definition as { readonly secrets?: Secrets };
  return [...new Set(Object.values(secrets).map(({ source }) => `/${secretNameOf(source)}`))];
}

function pathOfKey(key: string): string {
  return `/${secretNameOf(key.slice(SECRET_PREFIX.length))}`;
}
