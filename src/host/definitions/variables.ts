// The variables of a definition file. The file declares them in `x-variables`, and refers to them as `${var.NAME}`. No shell
// accepts that form, so `$PORT0` and `${HOME}` keep their meaning. Values go into the parsed file, and so cannot change its structure.
import {
  mapTexts,
  VARIABLES_FIELD,
  withSourceText,
} from "../../frameworks/services/definitions/input/text-fields.ts";
import { isObject } from "../../kernel/is-object.ts";
import { closestMatch } from "../../kernel/suggest.ts";

/** What `--set` has given, by name. */
export type VariableValues = Readonly<Record<string, string>>;

/** With a second dollar sign in front, it is no reference. */
const REFERENCE = /(\$?)\$\{\s*var\.([^}]*)(\}?)/gi;
const WHOLE_REFERENCE = /^\$\{\s*var\.[^}]*\}$/i;
const NUMBER_OR_BOOLEAN = /^(-?(0|[1-9]\d*)(\.\d+)?|true|false)$/;

export class Variables {
  /** Each text that a value of `--set` went into, with the form that it has in the file. */
  readonly templates: Map<string, string> = new Map();
  /** Null for a variable without a default. */
  readonly #defaults = new Map<string, unknown>();
  readonly #values: ReadonlyMap<string, string>;
  readonly #source: string;

  /** @param documents of one file */
  constructor(documents: readonly unknown[], values: VariableValues) {
    this.#values = new Map(Object.entries(values));
    const declarations = documents
      .flat()
      .filter(isObject)
      .flatMap((document) => document[VARIABLES_FIELD] ?? []);
    for (const [name, value] of declarations.filter(isObject).flatMap(Object.entries))
      this.#defaults.set(name, value);
    this.#source = JSON.stringify(documents);
  }

  get names(): readonly string[] {
    return [...this.#defaults.keys()];
  }

  /** @throws Error for a reference to a variable that is unknown or has no value */
  fill(body: unknown): unknown {
    if (this.#defaults.size === 0) return body;
    const texts = mapTexts(body, (text) => this.#fillText(text));
    // A field such as `instances` needs a number. The fields that hold text take theirs from `texts`.
    const typed = mapTexts(body, (text) => {
      const filled = this.#fillText(text);
      return WHOLE_REFERENCE.test(text) && NUMBER_OR_BOOLEAN.test(filled) ? JSON.parse(filled) : filled;
    });
    return withSourceText(typed, texts);
  }

  #fillText(text: string): string {
    this.#refuseBareNames(text);
    const filled = replaceReferences(text, (name) => this.#valueOf(name));
    const template = replaceReferences(text, (name) =>
      this.#values.has(name) ? `\${var.${name}}` : this.#valueOf(name),
    );
    if (template !== filled) this.templates.set(filled, template);
    return filled;
  }

  #valueOf(name: string): string {
    if (!this.#defaults.has(name))
      throw new Error(`the variable ${name} is not declared in ${VARIABLES_FIELD}${hint(name, this.names)}`);
    const value = this.#values.get(name) ?? this.#defaults.get(name);
    if (value === null) throw new Error(`the variable ${name} has no value; pass --set ${name}=VALUE`);
    if (typeof value === "object")
      throw new Error(`the default of the variable ${name} must be a single value`);
    return String(value);
  }

  /** Compose's form would stay in the definition as it is. A file may also use the field only to hold anchors. */
  #refuseBareNames(text: string): void {
    for (const [reference, name = ""] of text.matchAll(
      /\$\{(?:vars\.|variables\.)?([\w-]+)(?::?[-?][^}]*)?\}/g,
    )) {
      const isUsed = this.#values.has(name) || this.#source.includes(`\${var.${name}}`);
      if (this.#defaults.has(name) && isUsed)
        throw new Error(
          `${reference} is not replaced; write \${var.${name}}, or $${name} for a shell's variable`,
        );
    }
  }
}

function replaceReferences(text: string, lookUp: (name: string) => string): string {
  return text.replaceAll(REFERENCE, (reference, dollar: string, name: string, brace: string) => {
    if (dollar !== "") return reference.slice(1);
    if (brace === "") throw new Error(`${reference.split(/\s/, 1)} lacks its closing brace`);
    return lookUp(name.trim());
  });
}

/** @throws Error if none of the files declares one of the variables */
export function requireDeclared(values: VariableValues, files: readonly Variables[]): void {
  const declared = files.flatMap(({ names }) => names);
  const unknown = Object.keys(values).find((name) => !declared.includes(name));
  if (unknown === undefined) return;
  throw new Error(`--set ${unknown}: no file declares it in ${VARIABLES_FIELD}${hint(unknown, declared)}`);
}

function hint(name: string, declared: readonly string[]): string {
  const nearest = closestMatch(name, declared);
  if (nearest !== null) return `; did you mean ${nearest}?`;
  return declared.length === 0 ? "" : `; the variables are ${declared.join(", ")}`;
}
