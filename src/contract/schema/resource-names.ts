// Detects typos in an agent's resource names. A misspelled standard name would define a custom resource that no
// framework uses, while the whole machine is offered under the correct name. Names unlike any standard name
// (`licenses`) are accepted.
import type { Resource } from "../types.ts";

/** The standard resources, each with its type and an example. */
const STANDARD_RESOURCES: ReadonlyMap<string, { readonly type: Resource["type"]; readonly example: string }> =
  new Map([
    ["cpus", { type: "SCALAR", example: "cpus:4" }],
    ["mem", { type: "SCALAR", example: "mem:8192 (MB)" }],
    ["disk", { type: "SCALAR", example: "disk:20000 (MB)" }],
    ["gpus", { type: "SCALAR", example: "gpus:1" }],
    ["ports", { type: "RANGES", example: "ports:[31000-32000]" }],
  ]);

const SYNONYMS: ReadonlyMap<string, string> = new Map([
  ["core", "cpus"],
  ["cores", "cpus"],
  ["vcpu", "cpus"],
  ["vcpus", "cpus"],
  ["memory", "mem"],
  ["ram", "mem"],
  ["disc", "disk"],
]);

/** Shorter names are within one letter of too many others. */
const LETTERS_MIN = 4;

/** Returns an error for a likely typo or a wrong value type, or null. */
export function findResourceMistake({ name, type }: Pick<Resource, "name" | "type">): string | null {
  const known = STANDARD_RESOURCES.get(name);
  if (known !== undefined)
    return type === known.type ? null : `"${name}" has the wrong type of value; expected ${known.example}`;
  const suggestion = suggestName(name);
  return suggestion === null ? null : `"${name}" is not a standard resource; did you mean "${suggestion}"?`;
}

/** Returns the standard name that was probably intended. */
function suggestName(name: string): string | null {
  const lower = name.toLowerCase();
  const known = STANDARD_RESOURCES.keys().find((each) => isTypoOf(lower, each));
  return known ?? SYNONYMS.get(lower) ?? null;
}

/**
 * Whether the names are equal or differ by a trailing "s", two swapped adjacent letters or, in longer names, one
 * inserted or deleted letter. Substitutions do not count, because `tpus` and `npus` are real resources.
 */
function isTypoOf(name: string, standardName: string): boolean {
  if (name === standardName) return true;
  if (name.length === standardName.length) return isTransposition(name, standardName);
  const [longer, shorter] = name.length > standardName.length ? [name, standardName] : [standardName, name];
  if (longer === `${shorter}s`) return true;
  if (longer.length !== shorter.length + 1 || shorter.length < LETTERS_MIN) return false;
  return [...longer].some((_, at) => longer.slice(0, at) + longer.slice(at + 1) === shorter);
}

function isTransposition(name: string, standardName: string): boolean {
  const at = [...name].findIndex((letter, i) => letter !== standardName[i]);
  const swapped = `${name.slice(0, at)}${name[at + 1] ?? ""}${name[at] ?? ""}${name.slice(at + 2)}`;
  return swapped === standardName;
}
