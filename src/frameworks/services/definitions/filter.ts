// Filters app lists by id substring, command substring and label selector.
import { err, ok, type Result } from "../../../kernel/result.ts";
import { createRejection, type Rejection } from "../../shared/definitions/rejection.ts";
import type { KVLabels } from "../../shared/definitions/types.ts";
import type { AppDefinition } from "./types.ts";

export interface AppQuery {
  readonly id?: string | undefined;
  readonly cmd?: string | undefined;
  /**
   * For example, `a==b, c!=d, e in (f, g), h notin (i), j`. Characters other than letters, digits, `-`, `_` and `.`
   * need a backslash.
   */
  readonly label?: string | undefined;
}

type LabelTest = (labels: KVLabels) => boolean;

/** GET /v2/apps with `id`, `cmd` and `label`. */
export function appFilter(query: AppQuery): Result<(app: AppDefinition) => boolean, Rejection> {
  const tests = parseLabelSelector(query.label ?? "");
  if (tests === undefined) {
    const reason = "end of input expected";
    return err(createRejection(422, `Can not parse label selector ${query.label}. Reason: ${reason}`));
  }
  return ok(
    ({ cmd, id, labels }) =>
      contains(id, query.id) && contains(cmd, query.cmd) && tests.every((isMet) => isMet(labels)),
  );
}

function contains(text: string | undefined, part: string | undefined): boolean {
  return part === undefined || text?.toLowerCase().includes(part.toLowerCase()) === true;
}

const term = "(?:\\\\.|[-A-Za-z0-9_.])+";
const selector = new RegExp(
  `\\s*(${term})\\s*(?:(==|!=)\\s*(${term})\\s*|(in|notin)\\s*\\(((?:\\s*${term}\\s*,)*\\s*(?:${term}\\s*)?)\\)\\s*)?`,
  "y",
);

/** Returns undefined if the selector is malformed. */
function parseLabelSelector(text: string): readonly LabelTest[] | undefined {
  const tests: LabelTest[] = [];
  let at = 0;
  while (text.slice(at).trim() !== "") {
    selector.lastIndex = at;
    const match = selector.exec(text);
    if (match === null) return undefined;
    tests.push(toLabelTest(match));
    at = selector.lastIndex;
    if (at === text.length) break;
    if (text[at] !== "," || text.slice(at + 1).trim() === "") return undefined;
    at += 1;
  }
  return tests;
}

function toLabelTest([, key = "", equality, value = "", set, values = ""]: RegExpExecArray): LabelTest {
  const name = unescapeTerm(key);
  const allowed = new Set(equality === undefined ? termsIn(values) : [unescapeTerm(value)]);
  const isNegated = equality === "!=" || set === "notin";
  const isAny = equality === undefined && set === undefined;
  return (labels) => {
    const label = Object.hasOwn(labels, name) ? labels[name] : undefined;
    return label !== undefined && (isAny || allowed.has(label) !== isNegated);
  };
}

function termsIn(values: string): readonly string[] {
  return [...values.matchAll(new RegExp(term, "g"))].map(([match]) => unescapeTerm(match));
}

function unescapeTerm(escaped: string): string {
  return escaped.replace(/\\(.)/g, "$1");
}
