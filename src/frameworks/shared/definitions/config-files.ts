// Config files of apps, pods and jobs: their type, schema and validation.
import { CONFIG_MODE } from "../../../contract/config-file.ts";
import { isObject } from "../../../kernel/is-object.ts";
import { fail, list, object, oneOf, optional, required, type Schema, text } from "./combinators.ts";
import { CONFIG_BYTES_MAX, CONFIG_FILES_MAX } from "./limits.ts";
import type { ConfigFile } from "./types.ts";
import { each, type Violations, when } from "./violations.ts";

/** A number is rejected because it is ambiguous: Kubernetes writes 0644 as 420 in JSON. */
const mode: Schema<string> = {
  read: (json, path, issues) =>
    typeof json === "string" && CONFIG_MODE.test(json.trim())
      ? json.trim().padStart(4, "0")
      : fail(issues, path, 'must be an octal string, such as "0444"'),
};

const fields = object<ConfigFile>(
  {
    containerPath: required(text({ minLength: 1, maxLength: 1024 })),
    content: required(text()),
    encoding: optional(oneOf("base64")),
    mode: optional(mode),
  },
  { terseErrors: true },
);

export const configFiles = list<ConfigFile>({
  read(json, path, issues) {
    if (!isObject(json)) return fields.read(json, path, issues);
    // The store has the content under another key, which the masters' views do not read.
    if (issues.isStored) return fields.read({ content: json.contentKey, ...json }, path, issues);
    return json.file === undefined
      ? fields.read(json, path, issues)
      : fail(issues, `${path}/file`, "is read only by the CLI; send the file as content");
  },
});

export function sizeOfConfig({ content, encoding }: ConfigFile): number {
  if (encoding === "base64") return Math.floor((content.replace(/[\s=]/g, "").length * 3) / 4);
  let bytes = 0;
  for (const character of content) {
    const code = character.codePointAt(0) ?? 0;
    bytes += code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;
  }
  return bytes;
}

interface ConfigContainer {
  readonly hasImage: boolean;
  /** The container paths of its volumes. */
  readonly volumePaths: readonly string[];
}

/** Validates the config files of one container. */
export function* validateConfigs(
  configs: readonly ConfigFile[] | undefined,
  { hasImage, volumePaths }: ConfigContainer,
): Violations {
  const used = new Set(volumePaths.map(normalizePath));
  yield* validateConfigTotals(configs ?? []);
  yield* each("", configs, function* ({ containerPath, content, encoding }) {
    const path = normalizePath(containerPath);
    const isFilePath = !/(^|\/)\.\.(\/|$)|(^|\/)\.?$|\0/.test(containerPath);
    yield* when(!isFilePath, "/containerPath", 'must be the path of a file, without ".."');
    yield* when(
      !hasImage && path.startsWith("/"),
      "/containerPath",
      "must be relative to the sandbox, because a task without an image runs as a plain process",
    );
    yield* when(used.has(path), "/containerPath", `another config file or volume is mounted at ${path}`);
    yield* when(encoding === "base64" && !isBase64(content), "/content", "is not valid base64");
    used.add(path);
  });
}

export function* validateConfigTotals(configs: readonly ConfigFile[]): Violations {
  const bytes = configs.reduce((sum, config) => sum + sizeOfConfig(config), 0);
  yield* when(
    bytes > CONFIG_BYTES_MAX,
    "",
    `the config files have ${bytes} bytes, more than ${CONFIG_BYTES_MAX} (CONFIG_BYTES_MAX); put large files in the image or fetch them`,
  );
  yield* when(
    configs.length > CONFIG_FILES_MAX,
    "",
    `${configs.length} config files are more than ${CONFIG_FILES_MAX} (CONFIG_FILES_MAX)`,
  );
}

function normalizePath(path: string): string {
  const parts = path.split("/").filter((part) => part !== "" && part !== ".");
  return `${path.startsWith("/") ? "/" : ""}${parts.join("/")}`;
}

function isBase64(content: string): boolean {
  const compact = content.replace(/\s/g, "");
  return compact.length % 4 !== 1 && /^[A-Za-z0-9+/]*={0,2}$/.test(compact);
}
