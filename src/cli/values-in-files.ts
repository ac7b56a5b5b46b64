// Reads setting values from files, as lines or JSON, for values that are too long for a flag.
import { InvalidArgumentError } from "commander";
import { parseLenientJson } from "../host/lenient-json.ts";
import { type Line, linesOf, pathOf, readText } from "../host/text-files.ts";
import { longName, messageOf, type Setting } from "./setting-values.ts";

interface Content {
  readonly parts: readonly string[];
  /** Null if the value was given inline. */
  readonly path: string | null;
}

/**
 * Resolves a setting whose value may be a file reference. @param raw the value as parsed by the option
 * @throws Error with the file name, and the line number for line-based files
 */
export async function valueInFile(setting: Setting, given: unknown): Promise<unknown> {
  if (Array.isArray(given)) {
    const contents = await Promise.all(given.map((part: unknown) => contentOf(setting, String(part))));
    return contents.flatMap(({ parts }) => parts);
  }
  const { parts, path } = await contentOf(setting, String(given));
  const text = parts.join(setting.joint ?? "");
  if (setting.parse === undefined) return text;
  try {
    return setting.parse(text, undefined);
  } catch (error) {
    throw path === null ? error : new InvalidArgumentError(`${path}: ${messageOf(error)}`);
  }
}

async function contentOf(setting: Setting, text: string): Promise<Content> {
  const path = pathIn(setting, text);
  const content = path === null ? text : await readNamed(path);
  if (setting.file === "json" || BEGINS_AS_JSON.test(content)) {
    const json = await parseLenientJson(content, path ?? `--${longName(setting)}`);
    return { parts: isPlainList(json) ? json.map(String) : [JSON.stringify(json)], path };
  }
  if (path === null) return { parts: [content], path };
  const parts = linesOf(content).flatMap((line) => partsOfLine(setting, line, path));
  // An empty file is more likely a mistake than a request for the default.
  if (parts.length === 0) throw new InvalidArgumentError(`${path} is empty`);
  return { parts, path };
}

async function readNamed(path: string): Promise<string> {
  try {
    return await readText(path);
  } catch (error) {
    throw new InvalidArgumentError(`cannot read the file: ${messageOf(error)}`);
  }
}

/** Whether the value is an array of primitives, which is treated as the setting's list of parts. */
export function isPlainList(json: unknown): json is readonly unknown[] {
  return Array.isArray(json) && json.every((part) => typeof part !== "object");
}

/** Allows leading comments. */
const BEGINS_AS_JSON = /^(?:\s|\/\/.*|\/\*[\s\S]*?\*\/)*[[{]/;

function pathIn({ file }: Setting, text: string): string | null {
  const isPath = file === "json" ? !BEGINS_AS_JSON.test(text) : /^\s*(file:\/\/|\.{0,2}\/)/i.test(text);
  return isPath ? pathOf(text.trim()) : null;
}

/** A line may end with a trailing separator. */
function partsOfLine(setting: Setting, { text, number }: Line, path: string): readonly string[] {
  const parts = text
    .split(setting.separator ?? setting.joint ?? ",")
    .map((part) => part.trim())
    .filter((part) => part !== "");
  try {
    for (const part of parts) setting.parse?.(part, undefined);
  } catch (error) {
    throw new InvalidArgumentError(`${path}:${number}: ${messageOf(error)}`);
  }
  return parts;
}
