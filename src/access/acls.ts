// Parses Mesos' ACL file, which says which principals may perform which actions on which objects. An invalid rule is an
// error that gives its position, because skipping it could allow what it was meant to deny.

import { isObject } from "../kernel/is-object.ts";
import { err, ok, type Result } from "../kernel/result.ts";
import { ACTIONS, type Action, isAction } from "./actions.ts";

export interface Acls {
  /** Whether a request that matches no rule is allowed. */
  readonly permissive: boolean;
  readonly rules: ReadonlyMap<Action, readonly Rule[]>;
}

export interface Rule {
  readonly principals: Entity;
  readonly objects: Entity;
}

export type Entity =
  | { readonly type: "ANY" }
  | { readonly type: "NONE" }
  | { readonly type: "SOME"; readonly values: readonly string[] };

/** The maximum number of rules over all actions. */
export const ACL_RULES_MAX = 100_000;

const SUGGESTION_PREFIX_LENGTH = 4;

export function parseAcls(json: unknown): Result<Acls, string> {
  if (!isObject(json)) return err('ACLs must be a JSON object, such as {"run_tasks": [...]}');
  const { permissive = true, ...actions } = json;
  if (typeof permissive !== "boolean") return err('"permissive" must be true or false');
  const rules = new Map<Action, readonly Rule[]>();
  let count = 0;
  for (const [action, list] of Object.entries(actions)) {
    if (!isAction(action)) return err(`unknown action "${action}"; ${suggestActions(action)}`);
    if (!Array.isArray(list)) return err(`"${action}" must be a list of rules`);
    const parsed = parseRules(action, list);
    if (!parsed.ok) return parsed;
    count += list.length;
    if (count > ACL_RULES_MAX) return err(`there are more than ${ACL_RULES_MAX} rules (ACL_RULES_MAX)`);
    rules.set(action, parsed.value);
  }
  return ok({ permissive, rules });
}

/** Suggests the actions that share a prefix with `name`, or all actions if none does. */
function suggestActions(name: string): string {
  const all = Object.keys(ACTIONS);
  const similar = all.filter((action) =>
    action.startsWith(name.slice(0, SUGGESTION_PREFIX_LENGTH).toLowerCase()),
  );
  return `expected one of ${(similar.length === 0 ? all : similar).join(", ")}`;
}

function parseRules(action: Action, list: readonly unknown[]): Result<readonly Rule[], string> {
  const rules: Rule[] = [];
  for (const [i, item] of list.entries()) {
    const rule = parseRule(action, item);
    if (!rule.ok) return err(`rule ${i + 1} of "${action}": ${rule.error}`);
    rules.push(rule.value);
  }
  return ok(rules);
}

function parseRule(action: Action, item: unknown): Result<Rule, string> {
  const field = ACTIONS[action];
  const expected = `expected the fields "principals" and "${field}"`;
  if (!isObject(item)) return err(expected);
  const unknownField = Object.keys(item).find((name) => name !== "principals" && name !== field);
  if (unknownField !== undefined) return err(`unknown field "${unknownField}"; ${expected}`);
  const principals = parseEntity("principals", item.principals);
  if (!principals.ok) return principals;
  const objects = parseEntity(field, item[field]);
  if (!objects.ok) return objects;
  return ok({ principals: principals.value, objects: objects.value });
}

/** Accepts Mesos' `{"values": [...]}` and `{"type": "ANY"}`, and also a bare list or string. */
function parseEntity(name: string, json: unknown): Result<Entity, string> {
  if (json === undefined || json === null)
    return err(`"${name}" is missing; use {"type": "ANY"} for all or {"type": "NONE"} for none`);
  if (typeof json === "string") return ok(parseWildcard(json) ?? { type: "SOME", values: [json] });
  const { type, values } = Array.isArray(json) ? { type: undefined, values: json } : (json as JsonObject);
  const wildcard = typeof type === "string" ? parseWildcard(type) : null;
  if (wildcard !== null) return ok(wildcard);
  if (type !== undefined && String(type).toUpperCase() !== "SOME")
    return err(`"${name}" has the type "${String(type)}"; expected SOME, ANY or NONE`);
  if (!Array.isArray(values) || values.length === 0 || !values.every((value) => typeof value === "string"))
    return err(`"${name}": "values" must be a non-empty list of strings`);
  return ok({ type: "SOME", values });
}

function parseWildcard(name: string): Entity | null {
  const type = name.trim().toUpperCase();
  return type === "ANY" || type === "NONE" ? { type } : null;
}

type JsonObject = Readonly<Record<string, unknown>>;

/** Formats an entity for messages: its values, `ANY` or `NONE`. */
export function formatEntity(entity: Entity): string {
  return entity.type === "SOME" ? entity.values.join(", ") : entity.type;
}
