// Regexes in offer constraints: RE2 syntax and linear-time matching, using RE2JS. No other file depends on that
// library. Error messages follow C++ RE2, because frameworks know them from Mesos.

import { RE2JS } from "re2js";
import { err, ok, type Result } from "../../kernel/result.ts";
import type { MatchText } from "./evaluate.ts";
import {
  COMPILATION_COST,
  COMPILED_REGEXES_MAX,
  CONSTRAINT_REGEX_CHARACTERS_MAX,
  MATCH_COST,
  MATCHES_PER_COMPILATION_MAX,
  REGEX_CHARACTERS_MAX,
  REGEX_MEMORY_BYTES_DEFAULT,
  REGEX_PROGRAM_SIZE_DEFAULT,
  TASK_REGEX_PROGRAM_SIZE_MAX,
} from "./limits.ts";

export interface RegexLimits {
  readonly memoryBytes: number;
  /** In instructions. */
  readonly programSize: number;
}

export const DEFAULT_REGEX_LIMITS: RegexLimits = {
  memoryBytes: REGEX_MEMORY_BYTES_DEFAULT,
  programSize: REGEX_PROGRAM_SIZE_DEFAULT,
};

const TOO_LARGE = "pattern too large - compile failed";

/** RE2 gives two thirds of its memory to the forward program: a header, then eight bytes per instruction. */
const FORWARD_SHARE = 2 / 3;
const PROGRAM_HEADER_BYTES = 432;
const INSTRUCTION_BYTES = 8;

/** RE2JS opcodes (alternations and jumps) that RE2 does not count in its final program. */
const UNCOUNTED_OPERATIONS: ReadonlySet<unknown> = new Set([1, 2, 7]);

/** Maps RE2JS's error messages, which come from Go, to RE2's. Unlisted messages are the same in both. */
const RE2_MESSAGES: Readonly<Record<string, string>> = {
  "missing closing ]": "missing ]",
  "missing closing )": "missing )",
  "trailing backslash at end of expression": "trailing \\",
  "missing argument to repetition operator": "no argument for repetition operator",
  "invalid repeat count": "invalid repetition size",
  "invalid nested repetition operator": "bad repetition operator",
  "invalid or unsupported Perl syntax": "invalid perl operator",
  "invalid named capture": "invalid named capture group",
  "duplicate capture group name": "invalid named capture group",
};

/** Returns Mesos' validation error for the regex, or null if it is valid. */
export function validateRegex(
  regex: string,
  limits: RegexLimits,
  charactersMax = REGEX_CHARACTERS_MAX,
): string | null {
  const compiled = compile(regex, charactersMax);
  const instructions = compiled.ok ? compiled.value.programSize() : 0;
  const error = compiled.ok ? (instructions > maxInstructions(limits) ? TOO_LARGE : null) : compiled.error;
  if (error !== null) return `Failed to construct regex from pattern '${regex}': ${error}`;
  const size = compiled.ok ? finalProgramSize(compiled.value) : 0;
  if (size <= limits.programSize) return null;
  return (
    `Regex '${regex}' is too complex: program size of ${size} is larger than maximum of ` +
    `${limits.programSize} allowed`
  );
}

/** Mesos' limits apply only to offer constraints. A task's constraint may be a long list of hostnames. */
export function validateTaskRegex(regex: string): string | null {
  const limits = { memoryBytes: Number.POSITIVE_INFINITY, programSize: TASK_REGEX_PROGRAM_SIZE_MAX };
  return validateRegex(regex, limits, CONSTRAINT_REGEX_CHARACTERS_MAX);
}

/** An LRU cache of compiled regexes. Entries are recompiled periodically, because an automaton grows with its input. */
export class RegexCache {
  readonly #compiled: Map<string, { readonly regex: RE2JS | null; matches: number }> = new Map();

  readonly #charactersMax: number;
  #work = 0;

  constructor(charactersMax: number = REGEX_CHARACTERS_MAX) {
    this.#charactersMax = charactersMax;
  }

  /** Whether the regex matches the whole text; null if the regex is invalid. */
  readonly matches = (regex: string, text: string): boolean | null => {
    const entry = this.#entry(regex);
    if (entry.regex === null) return null;
    this.#work += MATCH_COST;
    if (++entry.matches >= MATCHES_PER_COMPILATION_MAX) this.#compiled.delete(regex);
    return entry.regex.testExact(text);
  };

  /** The total cost of all matches and compilations, in units of EVALUATION_COST. */
  get work(): number {
    return this.#work;
  }

  get size(): number {
    return this.#compiled.size;
  }

  #entry(regex: string): { readonly regex: RE2JS | null; matches: number } {
    const cached = this.#compiled.get(regex);
    const compiled = cached === undefined ? compile(regex, this.#charactersMax) : null;
    if (compiled !== null) this.#work += COMPILATION_COST + Math.min(regex.length, REGEX_CHARACTERS_MAX) ** 2;
    const entry = cached ?? { regex: compiled?.ok === true ? compiled.value : null, matches: 0 };
    this.#compiled.delete(regex);
    this.#compiled.set(regex, entry);
    if (this.#compiled.size > COMPILED_REGEXES_MAX) {
      for (const oldest of this.#compiled.keys()) {
        this.#compiled.delete(oldest);
        break;
      }
    }
    return entry;
  }
}

/** For the regexes of a definition, which may be longer than those of offer constraints. */
export const matchRegex: MatchText = new RegexCache(Number.POSITIVE_INFINITY).matches;

function compile(regex: string, charactersMax = REGEX_CHARACTERS_MAX): Result<RE2JS, string> {
  if (regex.length > charactersMax) return err(TOO_LARGE);
  try {
    return ok(RE2JS.compile(regex));
  } catch (cause) {
    return err(toRe2Message(cause));
  }
}

function toRe2Message(cause: unknown): string {
  if (!(cause instanceof Error) || !("error" in cause)) return TOO_LARGE;
  const description = String(cause.error);
  if (description.includes("too large") || description.includes("too deeply")) return TOO_LARGE;
  const input = "input" in cause && typeof cause.input === "string" ? `: ${cause.input}` : "";
  return `${RE2_MESSAGES[description] ?? description}${input}`;
}

/** Returns how many instructions fit into RE2's memory limit during compilation. */
function maxInstructions({ memoryBytes }: RegexLimits): number {
  return Math.floor((Math.floor(memoryBytes * FORWARD_SHARE) - PROGRAM_HEADER_BYTES) / INSTRUCTION_BYTES);
}

/**
 * Returns a lower bound of RE2's program size, so that every regex that Mesos accepts is accepted. RE2 counts bytes
 * where RE2JS counts characters, and adds instructions for the unanchored prefix.
 */
function finalProgramSize(compiled: RE2JS): number {
  const program: unknown = compiled.re2().prog;
  const list: unknown =
    typeof program === "object" && program !== null && "inst" in program ? program.inst : null;
  if (!Array.isArray(list)) return compiled.programSize();
  return (list as readonly { readonly op?: unknown }[]).filter(({ op }) => !UNCOUNTED_OPERATIONS.has(op))
    .length;
}
