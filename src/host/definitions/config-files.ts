// Reads config files from the local disk, for `--config-file` and for `file` in a definition.
import { isUtf8 } from "node:buffer";
import { readFileSync, statSync } from "node:fs";
import { resolve } from "node:path";
import { CONFIG_BYTES_MAX } from "../../frameworks/shared/definitions/limits.ts";
import type { ConfigFile } from "../../frameworks/shared/definitions/types.ts";
import { isObject } from "../../kernel/is-object.ts";
import { toFilePath } from "../config/text-files.ts";

/** Text stays readable in the definition. Other files are encoded, so that every byte survives. */
export function readContent(path: string): Pick<ConfigFile, "content" | "encoding"> {
  const bytes = readLimited(path);
  return isUtf8(bytes) && !bytes.includes(0)
    ? { content: bytes.toString() }
    : { content: bytes.toString("base64"), encoding: "base64" };
}

function readLimited(path: string): Buffer {
  const found = statSync(path, { throwIfNoEntry: false });
  if (found === undefined) throw new Error(`the config file ${path} does not exist`);
  if (found.isDirectory())
    throw new Error(`the config file ${path} is a directory; list its files one by one`);
  if (found.size <= CONFIG_BYTES_MAX) return readFileSync(path);
  throw new Error(
    `the config file ${path} has ${found.size} bytes, more than ${CONFIG_BYTES_MAX} (CONFIG_BYTES_MAX); put large files in the image or fetch them`,
  );
}

/**
 * Replaces `file` by `content` in every `configs` list of a definition.
 * @param directory against which relative paths are resolved
 */
export function withConfigContents(value: unknown, directory: string): unknown {
  if (Array.isArray(value)) return value.map((each) => withConfigContents(each, directory));
  if (!isObject(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, each]) => [
      name,
      name === "configs" && Array.isArray(each)
        ? each.map((config) => withContent(config, directory))
        : withConfigContents(each, directory),
    ]),
  );
}

function withContent(config: unknown, directory: string): unknown {
  if (!isObject(config)) return config;
  const { file, ...rest } = config;
  if ((file === undefined) === (rest.content === undefined))
    throw new Error(
      `the config file for ${String(rest.containerPath)} needs exactly one of file and content`,
    );
  if (file === undefined) return config;
  if (rest.encoding !== undefined)
    throw new Error(`encoding applies to content, not to the file ${String(file)}`);
  return { ...rest, ...readContent(resolve(directory, toFilePath(String(file)))) };
}
