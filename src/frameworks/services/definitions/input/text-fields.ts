// The fields of a definition that hold text, whatever it looks like. YAML and JSON read `1.10` as the number 1.1, and
// YAML reads `01234` as 1234. Only the place of a value says what it is, and an anchor may define it elsewhere.
import { isObject } from "../../../../kernel/is-object.ts";

type Fields = Readonly<Record<string, unknown>>;

/** The top-level field in which a file declares its variables. */
export const VARIABLES_FIELD = "x-variables";

const TEXT_MAPS = new Set(["env", "environment", "labels"]);
/** All scalars within these fields are text. */
const TEXT_TREES = new Set([...TEXT_MAPS, "args", "argv", "arguments", "constraints", "configs", "options"]);
const TEXT_SCALARS = new Set(["id", "name", "cmd", "command", "image", "user", "value"]);

/**
 * @param typed a parsed document
 * @param texts the same document, with the source text in place of each scalar
 */
export function withSourceText(typed: unknown, texts: unknown): unknown {
  if (Array.isArray(typed) && Array.isArray(texts))
    return typed.map((each, index) => withSourceText(each, texts[index]));
  if (!isObject(typed) || !isObject(texts)) return typed;
  return mapValues(typed, (value, name) => {
    if (name === VARIABLES_FIELD) return withTextDefaults(value, texts[name]);
    const isText =
      typeof value === "object" ? value !== null && TEXT_TREES.has(name) : TEXT_SCALARS.has(name);
    return isText ? texts[name] : withSourceText(value, texts[name]);
  });
}

/** A variable without a default stays null. */
function withTextDefaults(typed: unknown, texts: unknown): unknown {
  if (!isObject(typed) || !isObject(texts)) return typed;
  return mapValues(typed, (value, name) => (value === null ? null : texts[name]));
}

/** Changes every string in a value, but no key. */
export function mapTexts(value: unknown, map: (text: string) => unknown): unknown {
  if (typeof value === "string") return map(value);
  if (Array.isArray(value)) return value.map((each) => mapTexts(each, map));
  return isObject(value) ? mapValues(value, (each) => mapTexts(each, map)) : value;
}

/** As in Compose, top-level fields that start with `x-` only hold anchors. */
export function withoutExtensions(body: Fields): Fields {
  return Object.fromEntries(Object.entries(body).filter(([name]) => !name.startsWith("x-")));
}

/**
 * Turns variables and labels into maps of strings, also from Compose's list of `NAME=value`.
 * @throws Error for an entry without a value
 */
export function withTextMaps(body: Fields): Fields {
  const convert = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(convert);
    return isObject(value) ? withTextMaps(value) : value;
  };
  return mapValues(body, (value, name) => (TEXT_MAPS.has(name) ? toTextMap(value, name) : convert(value)));
}

function toTextMap(map: unknown, field: string): unknown {
  if (Array.isArray(map)) return Object.fromEntries(map.map((entry) => splitEntry(entry, field)));
  if (!isObject(map)) return map;
  return mapValues(map, (value, name) => {
    if (value !== null) return typeof value === "object" ? value : String(value);
    throw new Error(
      `${field}.${name} has no value; write "" for an empty one, and quote a value that starts with #, & or !`,
    );
  });
}

function splitEntry(entry: unknown, field: string): readonly string[] {
  const parts = typeof entry === "string" ? /^([^=]+)=(.*)$/s.exec(entry) : null;
  if (parts !== null) return parts.slice(1);
  throw new Error(
    typeof entry === "string"
      ? `${field} lists ${entry} without a value; write NAME=value, because Tepui copies no local variables`
      : `each item of the list ${field} must be NAME=value, in quotes if it contains ": "`,
  );
}

export function mapValues(fields: Fields, map: (value: unknown, name: string) => unknown): Fields {
  return Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, map(value, name)]));
}
