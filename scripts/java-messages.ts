// Generates the Java drivers' .proto files from src/contract/proto. Mesos' Java API uses the v0 names (such as
// SlaveID), but the wire format is the same.
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const CONTRACT = join(import.meta.dirname, "..", "src/contract/proto");

interface JavaFile {
  /** The package of the `Protos` class, relative to `org.apache`. */
  readonly package: string;
  readonly imports: readonly string[];
  readonly parts: readonly string[];
}

const FILES: Readonly<Record<string, JavaFile>> = {
  "mesos.proto": {
    package: "mesos",
    imports: [],
    parts: ["ids", "cluster", "resources", "offers", "tasks", "containers", "statistics"],
  },
  "scheduler.proto": { package: "mesos.scheduler", imports: ["mesos.proto"], parts: ["scheduler"] },
  "executor.proto": { package: "mesos.executor", imports: ["mesos.proto"], parts: ["executor"] },
};

/** Statistics and other messages that the drivers never use. They would be a third of the generated code. */
const OMITTED =
  /^message (?:\w+Statistics|Metric|FileInfo|Flag|Role|VersionInfo|WeightInfo) \{\n[\s\S]*?^\}\n+/gm;

/** A field whose type is in scheduler.proto, which mesos.proto cannot import because protoc rejects cycles. */
const CYCLIC_FIELD = /^ +optional scheduler\..*\n/gm;

/** The return value of driver methods. It is never sent. */
const STATUS = `
enum Status {
  DRIVER_NOT_STARTED = 1;
  DRIVER_RUNNING = 2;
  DRIVER_ABORTED = 3;
  DRIVER_STOPPED = 4;
}
`;

const NAMES: readonly (readonly [RegExp, string])[] = [
  [/\bAgent(?=ID\b|Info\b)/g, "Slave"],
  [/\bagent_(?=id\b|info\b)/g, "slave_"],
  [/\b(REASON|SOURCE)_AGENT(?=_|\b)/g, "$1_SLAVE"],
  [/\bv1\./g, "mesos."],
];

export function writeJavaMessages(dir: string): void {
  mkdirSync(dir, { recursive: true });
  for (const [name, file] of Object.entries(FILES)) writeFileSync(join(dir, name), renderProto(file));
}

function renderProto({ package: name, imports, parts }: JavaFile): string {
  const header = [
    "// Generated from src/contract/proto by `npm run build:java`.",
    'syntax = "proto2";',
    "",
    `package ${name};`,
    "",
    ...imports.map((file) => `import "${file}";\n`),
    `option java_package = "org.apache.${name}";`,
    'option java_outer_classname = "Protos";',
    "",
  ].join("\n");
  const definitions = parts.map((part) => toV0Names(definitionsIn(part))).join("");
  return header + definitions + (name === "mesos" ? STATUS : "");
}

/** Returns the file's definitions without its header. */
function definitionsIn(part: string): string {
  const text = readFileSync(join(CONTRACT, `${part}.proto`), "utf8");
  return text
    .slice(text.indexOf("\n", text.indexOf("\npackage ") + 1) + 1)
    .replaceAll(OMITTED, "")
    .replaceAll(CYCLIC_FIELD, "");
}

function toV0Names(text: string): string {
  return NAMES.reduce((changed, [old, name]) => changed.replaceAll(old, name), text);
}
