// Reads setting values from files, as lines or JSON, for values that are too long for a flag.
import { InvalidArgumentError } from "commander";
import { parseLenientJson } from "../../host/config/lenient-json.ts";
import { contentLines, type Line, readText, toFilePath } from "../../host/config/text-files.ts";
import { errorMessage } from "../../kernel/errors.ts";
import { longName, type Setting } from "./setting-values.ts";

interface Content {
  readonly parts: readonly string[];
  /** Null if the value was given inline. */
  readonly path: string | null;
}

/**
 * Resolves a setting whose value may be a file reference. @param raw the value as parsed by the option
 * @throws Error with the file name, and the line number for line-based files
 */
export async function resolveFileValue(setting: Setting, raw: unknown): Promise<unknown> {
  if (Array.isArray(raw)) {
    const contents = await Promise.all(raw.map((part: unknown) => readContent(setting, String(part))));
    return contents.flatMap(({ parts }) => parts);
  }
  const { parts, path } = await readContent(setting, String(raw));
  const text = parts.join(setting.joiner ?? "");
  if (setting.parse === undefined) return text;
  try {
    return setting.parse(text, undefined);
  } catch (error) {
    throw path === null ? error : new InvalidArgumentError(`${path}: ${errorMessage(error)}`);
  }
}

async function readContent(setting: Setting, text: string): Promise<Content> {
  const path = referencedPath(setting, text);
  const content = path === null ? text : await readReferencedFile(path);
  if (setting.file === "json" || STARTS_AS_JSON.test(content)) {
    const json = await parseLenientJson(content, path ?? `--${longName(setting)}`);
    return { parts: isPlainList(json) ? json.map(String) : [JSON.stringify(json)], path };
  }
  if (path === null) return { parts: [content], path };
  const parts = contentLines(content).flatMap((line) => splitLine(setting, line, path));
  // An empty file is more likely a mistake than a request for the default.
  if (parts.length === 0) throw new InvalidArgumentError(`${path} is empty`);
  return { parts, path };
}

async function readReferencedFile(path: string): Promise<string> {
  try {
    return await readText(path);
  } catch (error) {
    throw new InvalidArgumentError(`cannot read the file: ${errorMessage(error)}`);
  }
}

/** Whether the value is an array of primitives, which is treated as the setting's list of parts. */
export function isPlainList(json: unknown): json is readonly unknown[] {
  return Array.isArray(json) && json.every((part) => typeof part !== "object");
}

/** Allows leading comments. */
const STARTS_AS_JSON = /^(?:\s|\/\/.*|\/\*[\s\S]*?\*\/)*[[{]/;

export function referencedPath({ file }: Setting, text: string): string | null {
  const isPath = file === "json" ? !STARTS_AS_JSON.test(text) : /^\s*(file:\/\/|\.{0,2}\/)/i.test(text);
  return isPath ? toFilePath(text.trim()) : null;
}

/** A line may end with a trailing separator. */
function splitLine(setting: Setting, { text, number }: Line, path: string): readonly string[] {
  const parts = text
    .split(setting.separator ?? setting.joiner ?? ",")
    .map((part) => part.trim())
    .filter((part) => part !== "");
  try {
    for (const part of parts) setting.parse?.(part, undefined);
  } catch (error) {
    throw new InvalidArgumentError(`${path}:${number}: ${errorMessage(error)}`);
  }
  return parts;
}
