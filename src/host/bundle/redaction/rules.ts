// The combinators of the allow-lists. Whatever no rule keeps is hidden. Numbers and booleans always stay.
import { isMessageObject } from "../../../kernel/is-object.ts";
import type { Hide } from "./placeholders.ts";

export type Fields = Readonly<Record<string, unknown>>;

/**
 * Returns a redacted copy of a value.
 * @param parent the object that has the value in a field
 */
export type Rule = (value: unknown, hide: Hide, parent: Fields) => unknown;

/** Also hides the keys of objects and Maps, because users may have chosen them. */
export function hidden(value: unknown, hide: Hide): unknown {
  if (typeof value === "string") return hide(value);
  if (typeof value !== "object" || value === null) return value;
  if (value instanceof Uint8Array) return new TextEncoder().encode(hide(value));
  if (Array.isArray(value)) return value.map((item) => hidden(item, hide));
  if (value instanceof Set) return new Set([...value].map((item) => hidden(item, hide)));
  if (value instanceof Map)
    return new Map([...value].map(([key, item]) => [hidden(key, hide), hidden(item, hide)]));
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [hide(key), hidden(item, hide)]));
}

/** Applies the rule to a single value, or to each item of a list. */
export function each(rule: Rule): Rule {
  const self: Rule = (value, hide, parent) =>
    Array.isArray(value) ? value.map((item) => self(item, hide, parent)) : rule(value, hide, parent);
  return self;
}

export function text(redact: (value: string, hide: Hide, parent: Fields) => string): Rule {
  return each((value, hide, parent) =>
    typeof value === "string" ? redact(value, hide, parent) : hidden(value, hide),
  );
}

export const kept: Rule = text((value) => value);

export function keptIf(pattern: RegExp): Rule {
  return text((value, hide) => (pattern.test(value) ? value : hide(value)));
}

/** Keeps an object's keys, and their order, on which digests depend. */
export function byKey(ruleOf: (key: string) => Rule): Rule {
  return each((value, hide) => {
    if (!isMessageObject(value)) return hidden(value, hide);
    return Object.fromEntries(
      Object.entries(value).map(([key, item]) => [key, ruleOf(key)(item, hide, value)]),
    );
  });
}

/** An object whose keys are names. */
export function dictionary(rule: Rule): Rule {
  return byKey(() => rule);
}

/**
 * Looks up the rule of a name.
 * @param names separated by white space; they get the rule `listed`
 */
export function table(
  names: string,
  others: Readonly<Record<string, Rule>> = {},
  listed: Rule = kept,
): (name: string) => Rule {
  const rules = new Map([
    ...(names.match(/\S+/g) ?? []).map((name) => [name, listed] as const),
    ...Object.entries(others),
  ]);
  return (name) => rules.get(name) ?? hidden;
}

/**
 * Keeps a text only if every field on the path to it is listed. A field whose keys users choose must not be listed: it
 * needs a rule in `others`. Maps and Sets, which only the state has, keep their keys.
 */
export function allow(names: string, others: Readonly<Record<string, Rule>> = {}): Rule {
  const self: Rule = each((value, hide, parent) => {
    if (typeof value !== "object" || value instanceof Set) return value;
    if (value instanceof Map)
      return new Map([...value].map(([key, item]) => [key, self(item, hide, parent)]));
    return object(value, hide, parent);
  });
  const object = byKey(table(names, others, self));
  return self;
}

/** For a field that holds either free text or an object. */
export function unlessText(rule: Rule): Rule {
  return (value, hide, parent) => (typeof value === "string" ? hide(value) : rule(value, hide, parent));
}

/** Objects with a `key`, which selects the rule of their `value`. */
export function pairs(ruleOf: (key: string) => Rule): Rule {
  return allow("key", {
    value: (value, hide, parent) => ruleOf(String(parent.key).trim())(value, hide, parent),
  });
}
