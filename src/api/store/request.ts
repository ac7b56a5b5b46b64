// Parses and validates store requests. Checks that need the cluster's state are left to `decide`.

import type { Principal } from "../../contract/auth/permissions.ts";
import {
  bool,
  dictionary,
  integer,
  list,
  optional,
  required,
  text,
  withDefault,
} from "../../contract/schema/combinators.ts";
import {
  anyValue,
  converted,
  explained,
  nullable,
  readRequest,
  shape,
  unknownField,
  where,
} from "../../contract/schema/requests.ts";
import { ANY_HOST_NAME, isHostName, parsePorts } from "../../kernel/declarations/claims.ts";
import {
  DECLARATION_FIELDS,
  DECLARATION_ITEM_CHARACTERS_MAX,
  DECLARATION_ITEMS_MAX,
  type Declaration,
  declarationSize,
} from "../../kernel/declarations/entry.ts";
import { GAUGE_SYNTAX, OBJECT_SYNTAX } from "../../kernel/declarations/objects.ts";
import { isObject } from "../../kernel/is-object.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import { parsePin } from "../../kernel/secret-versions.ts";
import { parseJson } from "../../kernel/text/json.ts";
import { tryDecodeUri } from "../../kernel/uri.ts";
import { USER_REQUEST_PATHS_MAX, USER_REQUESTS_MAX, type UserRequest } from "../../kernel/user-request.ts";
import type { ChangeStore } from "../../state/commands.ts";
import {
  STORE_CHANGE_CHARACTERS_MAX,
  STORE_CHANGE_ID_CHARACTERS_MAX,
  STORE_KEY_CHARACTERS_MAX,
  STORE_KEYS_PER_CHANGE_MAX,
  STORE_NAME_CHARACTERS_MAX,
  STORE_VALUE_CHARACTERS_MAX,
} from "../../state/limits.ts";
import type { StoreName, StoreValue } from "../../state/stores.ts";

/** The change that a request body describes. */
export type StoreChangeRequest = Omit<ChangeStore, "kind" | "store" | "adopts"> & { readonly dryRun?: true };

/** `too-large` is for a well-formed request that exceeds a limit. */
export interface StoreRequestError {
  readonly kind: "malformed" | "too-large";
  readonly message: string;
}

interface ChangeFields {
  readonly expect: Readonly<Record<string, number>>;
  readonly put: Readonly<Record<string, unknown>>;
  readonly delete: readonly string[];
  readonly id?: string;
  readonly frameworkId?: string;
  readonly onBehalfOf?: readonly UserRequest[] | null;
  readonly dryRun?: boolean | null;
  readonly forceClaims?: boolean | null;
}

const NAME = text({ matches: (name) => isShort(name, STORE_KEY_CHARACTERS_MAX) });
const FLAG = optional(explained(nullable(bool), '"dryRun" and "forceClaims" must be true or false'));
const USER_REQUEST = shape<UserRequest>({
  principal: required(NAME),
  action: required(NAME),
  about: required(where(list(NAME), ({ length }) => length <= USER_REQUEST_PATHS_MAX)),
});

const CHANGE = shape<ChangeFields>(
  {
    expect: withDefault(
      explained(
        dictionary(integer({ min: 0, long: true })),
        '"expect" must map each key to a version: a whole number, or 0 for a key that must not exist',
      ),
      {},
    ),
    put: withDefault(
      explained(
        converted(anyValue, (json) => (isObject(json) ? json : undefined)),
        '"put" must be an object with a value for each key',
      ),
      {},
    ),
    delete: withDefault(explained(list(text()), '"delete" must be a list of keys'), []),
    id: optional(
      explained(
        text({ maxLength: STORE_CHANGE_ID_CHARACTERS_MAX, matches: (id) => /^[\w.-]+$/.test(id) }),
        `"id" must have 1 to ${STORE_CHANGE_ID_CHARACTERS_MAX} letters, digits, dots and dashes, and be unique to the change`,
      ),
    ),
    frameworkId: optional(explained(text(), '"frameworkId" must be a string')),
    onBehalfOf: optional(
      explained(
        nullable(where(list(USER_REQUEST), ({ length }) => length <= USER_REQUESTS_MAX)),
        `"onBehalfOf" must be a list of at most ${USER_REQUESTS_MAX} objects with "principal", "action" and "about", ` +
          `a list of at most ${USER_REQUEST_PATHS_MAX} names`,
      ),
    ),
    dryRun: FLAG,
    forceClaims: FLAG,
  },
  { expected: 'Expecting a JSON object such as {"put": {"key": "value"}}', unknown: unknownField },
);

/** Returns the owner named in the query, or else the client's principal, or "" for an anonymous client. */
export function resolveOwner(query: URLSearchParams, principal: Principal | null): string {
  return query.get("owner") ?? principal?.name ?? "";
}

/**
 * Returns null if the path names no store.
 * @param rest the rest of the path: `/NAME`
 */
export function parseStoreName(rest: string, owner: string): Result<StoreName | null, string> {
  if (rest === "" || rest === "/") return ok(null);
  const name = tryDecodeUri(rest.slice(1));
  const isName = name !== null && name !== "" && !name.includes("/") && name.isWellFormed();
  if (!isName || name.length > STORE_NAME_CHARACTERS_MAX)
    return err(`A store's name must have 1 to ${STORE_NAME_CHARACTERS_MAX} characters, without slashes`);
  return ok({ owner, name });
}

export function parseAttempt(query: URLSearchParams): Result<Pick<ChangeStore, "since" | "attempt">, string> {
  const [since, attempt] = [query.get("since"), query.get("attempt")];
  if (since !== null && !/^\d{1,16}$/.test(since))
    return err('"since" must be a whole number: a revision from before the first attempt of the change');
  if (attempt !== null && attempt !== "retry" && attempt !== "cancel")
    return err('"attempt" must be "retry" or "cancel", and is omitted for the first attempt');
  if (since === null) return attempt === null ? ok({}) : err('"attempt" needs "since"');
  return ok({ since: Number(since), ...(attempt !== null && { attempt }) });
}

/** `{"expect": {"a": 3}, "put": {"a": "…", "b": {"value": "…", "secret": true}}, "delete": ["c"]}` */
export function parseStoreChange(body: string): Result<StoreChangeRequest, StoreRequestError> {
  const request = readRequest(CHANGE, parseJson(body));
  if (!request.ok) return malformed(request.error);
  const { expect, put, delete: deleted, id, frameworkId, onBehalfOf, dryRun, forceClaims } = request.value;
  const values = parseValues(put);
  if (!values.ok) return values;
  const change = {
    expect: Object.entries(expect),
    put: values.value,
    deleted: [...new Set(deleted)],
    ...(onBehalfOf != null && onBehalfOf.length > 0 && { onBehalfOf }),
    ...(dryRun === true && { dryRun: true as const }),
    ...(forceClaims === true && { forceClaims: true as const }),
    ...(id === undefined ? {} : { changeId: id }),
    ...(frameworkId === undefined
      ? {}
      : { frameworkId: frameworkId as NonNullable<StoreChangeRequest["frameworkId"]> }),
  };
  const error = validateKeys(change) ?? validateSize(change);
  return error === null ? ok(change) : err(error);
}

function parseValues(
  put: Readonly<Record<string, unknown>>,
): Result<readonly StoreValue[], StoreRequestError> {
  const values: StoreValue[] = [];
  for (const [key, input] of Object.entries(put)) {
    const fields = isObject(input) ? input : { value: input };
    const { value, secret = false, redacted } = fields;
    const declares = declarationIn(fields);
    if (typeof value !== "string" || typeof secret !== "boolean" || !value.isWellFormed())
      return malformed(
        `The value of "${key}" must be a string or {"value": a string, "secret": true}. Serialize JSON values as strings`,
      );
    if (value.length > STORE_VALUE_CHARACTERS_MAX)
      return tooLarge(
        `The value of "${key}" has ${value.length} characters, more than ${STORE_VALUE_CHARACTERS_MAX} (STORE_VALUE_CHARACTERS_MAX)`,
      );
    if (redacted !== undefined && (secret || !isShort(redacted, STORE_VALUE_CHARACTERS_MAX)))
      return malformed(
        `"redacted" of "${key}" must have 1 to ${STORE_VALUE_CHARACTERS_MAX} characters, and cannot be combined with "secret"`,
      );
    const entry = secret ? { key, value, secret } : { key, value, ...(redacted && { redacted }) };
    if (declares !== undefined && !isDeclaration(declares)) return malformed(invalidDeclaration(key));
    values.push(declares === undefined ? entry : { ...entry, declares });
  }
  return ok(values);
}

/** The SDK sends a part of a declaration in `alsoDeclares`. */
function declarationIn({ declares, alsoDeclares }: Readonly<Record<string, unknown>>): unknown {
  return isObject(declares) && isObject(alsoDeclares) ? { ...declares, ...alsoDeclares } : declares;
}

function isDeclaration(value: unknown): value is Declaration {
  const isValid = ([field, items]: [string, unknown]): boolean =>
    DECLARATION_FIELDS.some((each) => each === field) &&
    Array.isArray(items) &&
    items.length <= DECLARATION_ITEMS_MAX &&
    items.every(
      (item) => isShort(item, DECLARATION_ITEM_CHARACTERS_MAX) && (ITEM_CHECKS[field]?.(item) ?? true),
    );
  return isObject(value) && Object.entries(value).every(isValid);
}

const ITEM_CHECKS: Readonly<Record<string, (item: string) => boolean>> = {
  paths: (item) => item.startsWith("/"),
  images: (item) => item.startsWith("sha256:"),
  secrets: (item) => parsePin(item) !== undefined,
  objects: (item) => OBJECT_SYNTAX.test(item),
  gauges: (item) => GAUGE_SYNTAX.test(item),
  ports: (item) => parsePorts(item) !== undefined,
  hostNames: (item) => item === ANY_HOST_NAME || isHostName(item),
};

function invalidDeclaration(key: string): string {
  return (
    `"declares" of "${key}" must be an object with any of ${DECLARATION_FIELDS.join(", ")}, each a list of at most ` +
    `${DECLARATION_ITEMS_MAX} strings of at most ${DECLARATION_ITEM_CHARACTERS_MAX} characters. A path starts with "/", and an image with "sha256:". ` +
    'A port is like "80" or "30000-30999", and a host name like "example.com" or "*.example.com", in lower case. ' +
    'A secret is like "shop/token@12". An object is like "job:shop.report", and a gauge like "store-used-mb=12"'
  );
}

function validateKeys({ expect, put, deleted }: StoreChangeRequest): StoreRequestError | null {
  const keys = new Set(deleted);
  const both = put.find(({ key }) => keys.has(key));
  if (both !== undefined)
    return { kind: "malformed", message: `"${both.key}" is in both "put" and "delete"` };
  for (const { key } of put) keys.add(key);
  for (const [key] of expect) keys.add(key);
  for (const key of keys) {
    if (!isShort(key, STORE_KEY_CHARACTERS_MAX))
      return {
        kind: "malformed",
        message: `A key must have 1 to ${STORE_KEY_CHARACTERS_MAX} characters (STORE_KEY_CHARACTERS_MAX)`,
      };
  }
  if (keys.size <= STORE_KEYS_PER_CHANGE_MAX) return null;
  const message = `The change names ${keys.size} keys, more than ${STORE_KEYS_PER_CHANGE_MAX} (STORE_KEYS_PER_CHANGE_MAX)`;
  return { kind: "too-large", message };
}

function validateSize({ put, deleted }: StoreChangeRequest): StoreRequestError | null {
  let characters = 0;
  for (const { key, value, redacted = "", declares } of put)
    characters += key.length + value.length + redacted.length + declarationSize(declares);
  for (const key of deleted) characters += key.length;
  if (characters <= STORE_CHANGE_CHARACTERS_MAX) return null;
  const message = `The change has ${characters} characters, more than ${STORE_CHANGE_CHARACTERS_MAX} (STORE_CHANGE_CHARACTERS_MAX): split it into several`;
  return { kind: "too-large", message };
}

/** A lone surrogate would become a different character in the log's UTF-8. */
function isShort(value: unknown, charactersMax: number): value is string {
  return typeof value === "string" && value !== "" && value.length <= charactersMax && value.isWellFormed();
}

function malformed(message: string): { readonly ok: false; readonly error: StoreRequestError } {
  return err({ kind: "malformed", message });
}

function tooLarge(message: string): { readonly ok: false; readonly error: StoreRequestError } {
  return err({ kind: "too-large", message });
}
