// The schema of a Chronos job. As in Chronos, numbers and booleans may be strings, and strings may be numbers.
import {
  bool,
  double,
  fail,
  integer,
  list,
  object,
  oneOf,
  optional,
  required,
  type Schema,
  text,
  withDefault,
} from "../../shared/definitions/combinators.ts";
import { megabytes, nonEmptyText, readMode } from "../../shared/definitions/fields.ts";
import { parsePeriod } from "../schedule/interval.ts";
import { id } from "./schema.ts";

type ValueOf<Of> = Of extends Schema<infer Value> ? Value : never;
export type ChronosJob = ValueOf<typeof chronosJob>;
export type ChronosContainer = ValueOf<typeof container>;

function converted<Value>(schema: Schema<Value>, convert: (json: unknown) => unknown): Schema<Value> {
  return { read: (json, path, issues) => schema.read(convert(json), path, issues) };
}

function numeric(schema: Schema<number>): Schema<number> {
  return converted(schema, (json) =>
    typeof json === "string" && json.trim() !== "" && !Number.isNaN(Number(json)) ? Number(json) : json,
  );
}

/** Zero means the default in Chronos. */
function amount(number: Schema<number>, defaultValue: number) {
  const schema = converted(number, (json) => (json === 0 || json === "0" ? defaultValue : json));
  return withDefault(schema, defaultValue);
}

const BOOLEANS = new Map(Object.entries({ true: true, false: false, 1: true, 0: false }));
const string = converted(text(), (json) =>
  Number.isFinite(json) || typeof json === "boolean" ? String(json) : json,
);
const boolean = converted(bool, (json) =>
  typeof json === "object" ? json : (BOOLEANS.get(String(json).trim().toLowerCase()) ?? json),
);
const pairs = withDefault(list(object({ key: required(string), value: required(string) })), []);

/** A field that Chronos computes. It is ignored on input, as in Chronos. */
const readOnly = optional<true>({ read: () => true });

/** Only the default value is accepted. */
function unsupported(...defaults: readonly unknown[]) {
  return optional<true>({
    read: (json, path, issues) =>
      defaults.some((value) => [JSON.stringify(value), `"${value}"`].includes(JSON.stringify(json))) ||
      fail(issues, path, "is not supported"),
  });
}

const constraint: Schema<{ attribute: string; operator: "IS" | "LIKE" | "UNLIKE"; value: string }> = {
  read(json, path, issues) {
    const parts = list(string).read(json, path, issues);
    if (parts === undefined) return undefined;
    const [attribute = "", operatorName = "", value = ""] = parts;
    const operator = (["EQUALS", "LIKE", "UNLIKE"] as const).find(
      (name) => name === operatorName.toUpperCase(),
    );
    if (parts.length !== 3 || attribute === "" || operator === undefined)
      return fail(issues, path, "must be [attribute, EQUALS or LIKE or UNLIKE, value]");
    return { attribute, operator: operator === "EQUALS" ? "IS" : operator, value };
  },
};

const container = object({
  type: withDefault(oneOf("DOCKER", "MESOS"), "DOCKER"),
  image: required(nonEmptyText),
  forcePullImage: withDefault(boolean, false),
  network: withDefault(oneOf("HOST", "BRIDGE", "USER"), "HOST"),
  networkName: withDefault(string, ""),
  networkInfos: withDefault(
    list(
      object({
        name: required(nonEmptyText),
        labels: pairs,
        protocol: unsupported("IPv4"),
        portMappings: unsupported([]),
      }),
    ),
    [],
  ),
  volumes: withDefault(
    list(
      object({
        containerPath: required(nonEmptyText),
        hostPath: required(nonEmptyText),
        mode: withDefault(readMode, "RW"),
        external: unsupported(),
      }),
    ),
    [],
  ),
  parameters: pairs,
});

const fetchItem = object({
  uri: required(nonEmptyText),
  cache: withDefault(boolean, false),
  extract: withDefault(boolean, true),
  executable: withDefault(boolean, false),
  output_file: withDefault(string, ""),
});

export const chronosJob = object({
  name: required(id),
  command: withDefault(string, ""),
  arguments: withDefault(list(string), []),
  shell: withDefault(boolean, true),
  description: withDefault(string, ""),
  schedule: withDefault<string | null>(text(), null),
  scheduleTimeZone: withDefault(text(), ""),
  epsilon: withDefault<string | null>(text({ matches: (value) => parsePeriod(value) !== undefined }), null),
  parents: withDefault(list(string, { unique: true }), []),
  retries: withDefault(numeric(integer({ min: 0 })), 2),
  maxCompletionTime: withDefault(numeric(integer({ min: 0 })), 0),
  cpus: amount(numeric(double({ min: 0.01 })), 0.1),
  mem: amount(numeric(megabytes(double({ min: 1 }))), 128),
  disk: withDefault(numeric(megabytes(double({ min: 0 }))), 256),
  disabled: withDefault(boolean, false),
  concurrent: withDefault(boolean, false),
  highPriority: withDefault(boolean, false),
  runAsUser: withDefault(string, ""),
  environmentVariables: withDefault(list(object({ name: required(string), value: required(string) })), []),
  uris: withDefault(list(nonEmptyText), []),
  fetch: withDefault(list(fetchItem), []),
  container: withDefault<ChronosContainer | null>(container, null),
  constraints: withDefault(list(constraint), []),
  owner: withDefault(string, ""),
  ownerName: withDefault(string, ""),
  executor: unsupported(""),
  executorFlags: unsupported(""),
  taskInfoData: unsupported(""),
  async: unsupported(false),
  softError: unsupported(false),
  dataJob: unsupported(false),
  dataProcessingJobType: unsupported(false),
  successCount: readOnly,
  errorCount: readOnly,
  errorsSinceLastSuccess: readOnly,
  lastSuccess: readOnly,
  lastError: readOnly,
});
