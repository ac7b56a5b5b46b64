// Parses `traefik.http.*` labels into a tree of typed options. As in Traefik, option names are case-insensitive.
import { err, ok, type Result } from "../../../kernel/result.ts";
import { splitList } from "../../../kernel/split-list.ts";
import { closestMatch } from "../../../kernel/suggest.ts";
import type { LabelError } from "./ports.ts";
import { HTTP_OPTIONS, type OptionType, type Section, SWITCHES } from "./traefik-options.ts";

export interface Options {
  [key: string]: unknown;
}

/** Labels that select containers or their addresses in Traefik's own providers. */
const PROVIDER_LABELS = /^traefik\.(enable|tags|(docker|swarm|marathon)\..*)$/i;
const HTTP_PREFIX = /^traefik\.http\./i;
const NAME = /^[A-Za-z0-9][\w-]{0,127}$/;
/** Traefik reads the response as YAML, which forbids the first ones, and joins list items with the last one. */
const FORBIDDEN_CHARACTERS = /(?![\t\n\r])[\p{Cc}\p{Cs}\u2028\u2029\ufeff\ufffe\uffff║]/u;
/** Seconds, or Go's syntax. The digits are bounded so that the value fits in 64 bits of nanoseconds. */
const DURATION = /^(\d{1,9}|(\d{1,5}(\.\d{1,9})?h)?(\d{1,7}(\.\d{1,9})?(m|s|ms|us|µs|ns)){0,4})$/;

export function parseHttpLabels(
  labels: Readonly<Record<string, string>>,
): Result<Options, readonly LabelError[]> {
  const root: Options = {};
  const errors: LabelError[] = [];
  for (const [label, value] of Object.entries(labels)) {
    const name = label.trim();
    if (!/^traefik\./i.test(name) || PROVIDER_LABELS.test(name)) continue;
    const message = HTTP_PREFIX.test(name)
      ? setOption(root, name.replace(HTTP_PREFIX, "").split("."), value)
      : "is not supported: only traefik.enable and traefik.http.* are";
    if (message !== undefined) errors.push({ label, message });
  }
  return errors.length === 0 ? ok(root) : err(errors);
}

/** A label in lower case and without its object's name, such as `routers.tls.options`. Undefined if it is no option. */
export function optionOf(label: string): string | undefined {
  const [, kind, option] = /^traefik\.http\.(\w+)\.[^.]+\.(.+)$/.exec(label.trim().toLowerCase()) ?? [];
  return kind && `${kind}.${option}`;
}

/** Labels that were written for another provider can refer to the service's own objects as `auth@docker`. */
export function withoutLabelProvider(reference: string): string {
  return reference.replace(/@(docker|swarm|marathon)$/, "");
}

/** Accepts what Go's strconv.ParseBool accepts, in any case. */
export function parseBoolean(text: string): boolean | undefined {
  const word = text.trim().toLowerCase();
  if (["true", "t", "1"].includes(word)) return true;
  return ["false", "f", "0"].includes(word) ? false : undefined;
}

/** @returns an error message, if the label is invalid */
function setOption(root: Options, words: readonly string[], text: string): string | undefined {
  let type: OptionType | Section = HTTP_OPTIONS;
  const path: string[] = [];
  for (const word of words) {
    if (typeof type === "string") return `is invalid: ${path.at(-1)} has no option "${word}"`;
    const child = childOf(type, word);
    if (!child.ok) return child.error;
    path.push(child.value.key);
    type = child.value.type;
  }
  if (typeof type !== "string") return setSwitch(root, path, text);
  const value = parseValue(type, text);
  if (!value.ok) return value.error;
  sectionAt(root, path.slice(0, -1))[path.at(-1) ?? ""] = value.value;
  return undefined;
}

function childOf(
  section: Section,
  word: string,
): Result<{ key: string; type: OptionType | Section }, string> {
  if (section["*"] !== undefined)
    return NAME.test(word)
      ? ok({ key: word, type: section["*"] })
      : err(`has the invalid name "${word}": use up to 128 letters, digits, - and _`);
  const index = /\[\d{1,2}\]$/.exec(word)?.[0] ?? "";
  const wanted = (index === "" ? word : word.replace(index, "[]")).toLowerCase();
  const found = Object.entries(section).find(([key]) => key.toLowerCase() === wanted);
  if (found !== undefined && !word.endsWith("[]"))
    return ok({ key: found[0].replace("[]", index), type: found[1] });
  const nearest = closestMatch(
    wanted,
    Object.keys(section).map((key) => key.toLowerCase().replace("[]", "[0]")),
  );
  return err(`has the unknown option "${word}"${nearest === null ? "" : ` (did you mean "${nearest}"?)`}`);
}

function setSwitch(root: Options, path: readonly string[], text: string): string | undefined {
  if (!SWITCHES.test(path.join("."))) return "is incomplete: it names a section, not an option";
  const isOn = text.trim() === "" || parseBoolean(text);
  if (isOn === undefined) return "must be true or false";
  if (isOn) sectionAt(root, path.at(-1) === "sticky" ? [...path, "cookie"] : path);
  return undefined;
}

function sectionAt(root: Options, path: readonly string[]): Options {
  let section = root;
  for (const key of path) {
    if (!Object.hasOwn(section, key)) section[key] = {};
    section = section[key] as Options;
  }
  return section;
}

function parseValue(type: OptionType, raw: string): Result<unknown, string> {
  if (FORBIDDEN_CHARACTERS.test(raw)) return err("contains a character that Traefik cannot read");
  const text = raw.trim();
  switch (type) {
    case "string":
      return ok(text);
    case "list":
      return ok(splitList(text));
    case "integer":
      return /^[+-]?\d{1,15}$/.test(text) ? ok(Number(text)) : err("must be a whole number");
    case "duration":
      return text !== "" && DURATION.test(text) ? ok(text) : err("must be a duration such as 10s or 1m30s");
    case "boolean": {
      const value = parseBoolean(text);
      return value === undefined ? err("must be true or false") : ok(value);
    }
  }
}
