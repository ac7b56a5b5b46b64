// Reads app, pod and group definitions from files in lenient JSON or YAML.

import { readFile } from "node:fs/promises";
import { dirname } from "node:path";
import { buffer } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { parseAllDocuments } from "yaml";
import {
  withoutExtensions,
  withSourceText,
  withTextMaps,
} from "../../frameworks/services/definitions/input/text-fields.ts";
import {
  findMisplacedInvisible,
  firstErrorOf,
  valueOfDocument,
} from "../../frameworks/services/definitions/input/yaml.ts";
import { errorMessage } from "../../kernel/errors.ts";
import { isObject } from "../../kernel/is-object.ts";
import { describeInvisible, lineAt } from "../../kernel/text/invisible.ts";
import { assertVisibleKeys, parseLenientJson, quoteNumbers } from "../config/lenient-json.ts";
import { decodeFile, toFilePath } from "../config/text-files.ts";
import { withConfigContents } from "./config-files.ts";
import { requireDeclared, Variables, type VariableValues } from "./variables.ts";

export type Fields = Readonly<Record<string, unknown>>;

export interface DefinitionItem {
  readonly kind: "app" | "pod" | "group";
  readonly body: Fields;
  /**
   * Where the definition came from: the file name, and the item's position if the file has several. The name is part of
   * `--json` output.
   */
  readonly place: string;
  /** See `Variables.templates`. */
  readonly templates?: ReadonlyMap<string, string>;
}

/** A file, `-` for standard input, or a file's parsed contents. */
export type DefinitionSource = string | URL | object;

interface DefinitionFile {
  readonly name: string;
  /** The paths of config files are relative to it. */
  readonly directory: string;
  readonly documents: readonly unknown[];
}

/** @param values of the variables that the files declare @throws Error with the file and the line */
export async function readDefinitions(
  sources: readonly DefinitionSource[],
  values: VariableValues = {},
): Promise<readonly DefinitionItem[]> {
  const files = await Promise.all(sources.map(readSource));
  requireDeclared(
    values,
    files.flatMap(({ documents }) => new Variables(documents, values)),
  );
  return files.flatMap((file) => toItems(file, new Variables(file.documents, values)));
}

async function readSource(source: DefinitionSource): Promise<DefinitionFile> {
  const path = source instanceof URL ? fileURLToPath(source) : source;
  if (typeof path !== "string") return { name: "the definition", directory: ".", documents: [path] };
  const name = nameOf(path);
  const documents = await parseDocuments(await readDefinitionText(path), name);
  return { name, directory: path === "-" ? "." : dirname(name), documents };
}

function toItems({ name, directory, documents }: DefinitionFile, variables: Variables): DefinitionItem[] {
  const bodies = documents.flatMap(unwrapDefinitions);
  if (bodies.length === 0) throw new Error(`${name} is empty`);
  return bodies.map((body, index) => {
    const place = bodies.length === 1 ? name : `${name}, item ${index + 1}`;
    if (!isObject(body)) throw new Error(`${place}: expected an app, pod or group definition`);
    const format = detectForeignFormat(body);
    if (format !== undefined) {
      throw new Error(
        `${place} is ${format}; Tepui reads the formats of Marathon, Metronome and Chronos. ` +
          "To convert it, see docs/guides/deploying-an-application.md",
      );
    }
    const resolved = withPlace(place, () =>
      withConfigContents(variables.fill(withTextMaps(body)), directory),
    );
    return { kind: kindOf(body), body: resolved as Fields, place, templates: variables.templates };
  });
}

/** Puts the place before the message of an error. */
export function withPlace<Value>(place: string, read: () => Value): Value {
  try {
    return read();
  } catch (error) {
    throw new Error(`${place}: ${errorMessage(error)}`);
  }
}

/** @param path `-` for standard input */
export async function readDefinitionText(path: string): Promise<string> {
  const file = toFilePath(path);
  const bytes = await (path === "-" ? buffer(process.stdin) : readFile(file)).catch((error: unknown) => {
    throw new Error(`cannot read the file: ${errorMessage(error)}`);
  });
  // The YAML library does not end a line at a lone CR, so a comment would hide the fields after it.
  return decodeFile(bytes, nameOf(path)).replaceAll(/\r(?!\n)/g, "\n");
}

function nameOf(path: string): string {
  return path === "-" ? "standard input" : toFilePath(path);
}

async function parseDocuments(text: string, name: string): Promise<readonly unknown[]> {
  const isJson = /\.json5?$/i.test(name) || (!/\.ya?ml$/i.test(name) && /^\s*([{[]|\/[/*])/.test(text));
  if (!isJson) return parseYaml(text, name);
  const document = await parseLenientJson(text, name);
  assertVisibleKeys(text, name);
  return [withSourceText(document, await parseLenientJson(quoteNumbers(text), name))];
}

function parseYaml(text: string, name: string): readonly unknown[] {
  const documents = [...parseAllDocuments(text, { merge: true })];
  return documents.flatMap((document) => {
    const at = findMisplacedInvisible(document, text);
    if (at !== undefined) throw new Error(`${name}:${lineAt(text, at)}: ${describeInvisible(text, at)}`);
    const error = firstErrorOf(document);
    if (error !== undefined) {
      const [{ line } = { line: 1 }] = error.linePos ?? [];
      throw new Error(
        `${name}:${line}: invalid YAML: ${error.message.split("\n")[0]?.replace(/ at line .*/, "")}`,
      );
    }
    const value = valueOfDocument(document);
    return value === null ? [] : [value];
  });
}

/** Unwraps arrays and the responses of GET /v2/apps and GET /v2/apps/{id}. */
function unwrapDefinitions(value: unknown): readonly unknown[] {
  if (Array.isArray(value)) return value.flatMap(unwrapDefinitions);
  if (!isObject(value)) return [value];
  const body = withoutExtensions(value);
  if (Object.keys(body).length === 0 && Object.keys(value).length > 0) return [];
  if (body.id !== undefined) return [body];
  if (isObject(body.app)) return [body.app];
  return Array.isArray(body.apps) && body.groups === undefined ? body.apps : [body];
}

export function isComposeFile(body: unknown): body is Fields & { readonly services: Fields } {
  return isObject(body) && body.id === undefined && isObject(body.services);
}

function detectForeignFormat(body: Fields): string | undefined {
  const { apiVersion, kind } = body;
  if (typeof apiVersion === "string" && typeof kind === "string") return `a Kubernetes manifest (${kind})`;
  return isComposeFile(body) ? "a Docker Compose file" : undefined;
}

function kindOf(body: Fields): DefinitionItem["kind"] {
  if (Array.isArray(body.containers)) return "pod";
  return Array.isArray(body.apps) || Array.isArray(body.groups) ? "group" : "app";
}
