// What a framework tells the masters about a store entry, so that they never have to read its value.

/** Facts that hold as long as the entry has this value. Masters record them since log format 11. */
export interface Declaration {
  /**
   * The paths of the workloads that own the entry. The masters' views use it for users who may view all of these paths.
   * Without this field, they use it only for users who may read the whole store.
   */
  readonly paths?: readonly string[];
  /**
   * Tasks that have not passed their first check. No virtual address leads to them, and DNS returns them only while no
   * task of the same name is ready. They must belong to the framework that has the store's name and principal.
   */
  readonly pendingTasks?: readonly string[];
  /** Tasks of the same framework that must get no traffic. DNS resolves only their instance names. */
  readonly unreadyTasks?: readonly string[];
  /** The digests or ids (`sha256:…`) of images that pruning must keep, in the namespaces of `paths`, or else for the principal. */
  readonly images?: readonly string[];
  /** Versions of the cluster's secrets, as `NAME@VERSION`, whose values the masters must keep. Since log format 17. */
  readonly secrets?: readonly string[];
  /** One namespace, toward whose limit in the store the entry counts. Defaults to that of the first path. */
  readonly chargedTo?: readonly string[];
  /** Claims published ports, such as `80`, or ranges, such as `30000-30999`, for the namespace of the first path. */
  readonly ports?: readonly string[];
  /** Claims host names in lower case, such as `example.com` or `*.example.com`, for the namespace of the first path. */
  readonly hostNames?: readonly string[];
  /** Has no effect. It counts toward the size of the entries that have it. */
  readonly needs?: readonly string[];
  /** For the built-in frameworks: what the entry stands for, as `KIND:NAME`, in the namespace that is charged for it. */
  readonly objects?: readonly string[];
  /** For the built-in frameworks: measurements of the entry's object, as `NAME=NUMBER`. */
  readonly gauges?: readonly string[];
}

export const DECLARATION_FIELDS = [
  "paths",
  "pendingTasks",
  "unreadyTasks",
  "images",
  "secrets",
  "chargedTo",
  "ports",
  "hostNames",
  "needs",
  "objects",
  "gauges",
] as const;

/** Per field. */
export const DECLARATION_ITEMS_MAX = 1_000;

export const DECLARATION_ITEM_CHARACTERS_MAX = 1_024;

/** Omits what the masters would reject, for a list that users' input determines. */
export function withinLimits(items: readonly string[]): readonly string[] {
  return items
    .filter(({ length }) => length <= DECLARATION_ITEM_CHARACTERS_MAX)
    .slice(0, DECLARATION_ITEMS_MAX);
}

/** In characters. Counts toward the limits of a change and of a store. */
export function declarationSize(declaration: Declaration | undefined): number {
  if (declaration === undefined) return 0;
  let characters = 0;
  for (const field of DECLARATION_FIELDS)
    for (const item of declaration[field] ?? []) characters += item.length;
  return characters;
}

/** Returns the digests in image references such as `nginx@sha256:…` or `sha256:…`, without duplicates. */
export function digestsIn(references: readonly unknown[]): readonly string[] {
  const texts = references.filter((each) => typeof each === "string");
  const digests = texts.flatMap((each) => /(?:^|@)(sha256:[0-9a-f]{64})$/.exec(each)?.[1] ?? []);
  return withinLimits([...new Set(digests)]);
}

/** The namespace need not exist. */
export function chargedNamespace(declaration: Declaration | undefined): string | undefined {
  if (declaration === undefined) return undefined;
  return declaration.chargedTo?.[0] ?? /^\/([^/]+)\//.exec(declaration.paths?.[0] ?? "")?.[1];
}

/** Charges an entry to a namespace without showing it to the members. */
export function chargeTo(namespace: string | undefined): { readonly declares?: Declaration } {
  return namespace === undefined || namespace === "" ? {} : { declares: { chargedTo: [namespace] } };
}
