// Parses Mesos' ACL file, which says which principals may perform which actions on which objects. An invalid rule is an
// error that gives its position, because skipping it could allow what it was meant to deny.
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

const ALIKE_CHARACTERS = 4;

export function readAcls(json: unknown): Result<Acls, string> {
  if (!isFields(json)) return err('ACLs must be a JSON object, such as {"run_tasks": [...]}');
  const { permissive = true, ...kinds } = json;
  if (typeof permissive !== "boolean") return err('"permissive" must be true or false');
  const rules = new Map<Action, readonly Rule[]>();
  let count = 0;
  for (const [kind, list] of Object.entries(kinds)) {
    if (!isAction(kind)) return err(`unknown action "${kind}"; ${alike(kind)}`);
    if (!Array.isArray(list)) return err(`"${kind}" must be a list of rules`);
    const read = readRules(kind, list);
    if (!read.ok) return read;
    count += list.length;
    if (count > ACL_RULES_MAX) return err(`there are more than ${ACL_RULES_MAX} rules (ACL_RULES_MAX)`);
    rules.set(kind, read.value);
  }
  return ok({ permissive, rules });
}

/** Suggests the actions that share a prefix with `word`, or all actions if none does. */
function alike(word: string): string {
  const all = Object.keys(ACTIONS);
  const near = all.filter((action) => action.startsWith(word.slice(0, ALIKE_CHARACTERS).toLowerCase()));
  return `expected one of ${(near.length === 0 ? all : near).join(", ")}`;
}

function readRules(kind: Action, list: readonly unknown[]): Result<readonly Rule[], string> {
  const rules: Rule[] = [];
  for (const [i, item] of list.entries()) {
    const rule = readRule(kind, item);
    if (!rule.ok) return err(`rule ${i + 1} of "${kind}": ${rule.error}`);
    rules.push(rule.value);
  }
  return ok(rules);
}

function readRule(kind: Action, item: unknown): Result<Rule, string> {
  const field = ACTIONS[kind];
  const expected = `expected the fields "principals" and "${field}"`;
  if (!isFields(item)) return err(expected);
  const strange = Object.keys(item).find((name) => name !== "principals" && name !== field);
  if (strange !== undefined) return err(`unknown field "${strange}"; ${expected}`);
  const principals = readEntity("principals", item.principals);
  if (!principals.ok) return principals;
  const objects = readEntity(field, item[field]);
  if (!objects.ok) return objects;
  return ok({ principals: principals.value, objects: objects.value });
}

/** Accepts Mesos' `{"values": [...]}` and `{"type": "ANY"}`, and also a bare list or string. */
function readEntity(name: string, given: unknown): Result<Entity, string> {
  if (given === undefined || given === null)
    return err(`"${name}" is missing; use {"type": "ANY"} for all or {"type": "NONE"} for none`);
  if (typeof given === "string") return ok(entityCalled(given) ?? { type: "SOME", values: [given] });
  const { type, values } = Array.isArray(given) ? { type: undefined, values: given } : (given as Fields);
  const whole = typeof type === "string" ? entityCalled(type) : null;
  if (whole !== null) return ok(whole);
  if (type !== undefined && String(type).toUpperCase() !== "SOME")
    return err(`"${name}" has the type "${String(type)}"; expected SOME, ANY or NONE`);
  if (!Array.isArray(values) || values.length === 0 || !values.every((value) => typeof value === "string"))
    return err(`"${name}": "values" must be a non-empty list of strings`);
  return ok({ type: "SOME", values });
}

function entityCalled(word: string): Entity | null {
  const type = word.trim().toUpperCase();
  return type === "ANY" || type === "NONE" ? { type } : null;
}

type Fields = Readonly<Record<string, unknown>>;

function isFields(value: unknown): value is Fields {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** Formats an entity for messages: its values, `ANY` or `NONE`. */
export function entityText(entity: Entity): string {
  return entity.type === "SOME" ? entity.values.join(", ") : entity.type;
}
