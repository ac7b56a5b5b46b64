// The schema of a job: Metronome's fields with their limits and defaults, and Tepui's extensions.

import { isObject } from "../../../kernel/is-object.ts";
import { DEMAND_NAME_CHARACTERS_MAX } from "../../sdk/pure.ts";
import {
  bool,
  dictionary,
  double,
  fail,
  integer,
  list,
  object,
  omitIfEmpty,
  oneOf,
  optional,
  required,
  type Schema,
  text,
  withDefault,
} from "../../shared/definitions/combinators.ts";
import { configFiles } from "../../shared/definitions/config-files.ts";
import {
  environmentValue,
  labels,
  megabytes,
  nonEmptyText,
  readMode,
  secrets,
} from "../../shared/definitions/fields.ts";
import { withGpuDefaults } from "../../shared/definitions/gpu-defaults.ts";
import { volumeOptions, withDriverChecks } from "../../shared/definitions/named-volumes.ts";
import { RUN_TASKS_MAX } from "../core/limits.ts";
import { parseCron } from "../schedule/cron.ts";
import type {
  DayMatch,
  JobArtifact,
  JobConstraint,
  JobDefinition,
  JobDependency,
  JobDocker,
  JobNetwork,
  JobUcr,
  JobVolume,
  RestartSpec,
  RetryRequest,
  RunParameters,
  RunSpec,
  Schedule,
} from "./types.ts";

/** Task ids start with the job id and are limited to 255 characters. */
const ID_CHARACTERS_MAX = 200;
/** Chronos' name syntax, a superset of Metronome's, because both APIs serve the same jobs. */
const ID = /^(?!\.+$)[\w.-]+$/;

export const id = text({ minLength: 1, maxLength: ID_CHARACTERS_MAX, matches: (value) => ID.test(value) });
const seconds = double({ min: 0 });
const positive = integer({ min: 1 });
const mem = megabytes(double({ min: 1 }));

const scheduleFields = object<Omit<Schedule, "cronText"> & { readonly dayMatch?: DayMatch }>({
  id: required(id),
  cron: optional(nonEmptyText),
  dayMatch: optional(oneOf("BOTH", "EITHER")),
  interval: optional(nonEmptyText),
  timezone: withDefault(text(), "UTC"),
  startingDeadlineSeconds: optional(positive),
  concurrencyPolicy: withDefault(oneOf("ALLOW", "FORBID", "REPLACE"), "ALLOW"),
  enabled: withDefault(bool, true),
  missedRuns: withDefault(oneOf("LATEST", "ALL"), "LATEST"),
});

const schedule: Schema<Schedule> = {
  read(json, path, issues) {
    const read = scheduleFields.read(json, path, issues);
    if (read === undefined) return undefined;
    const { id, cron, dayMatch, ...rest } = read;
    if (cron === undefined)
      return dayMatch === undefined
        ? { id, ...rest }
        : fail(issues, `${path}/dayMatch`, "needs a cron expression");
    const stored = parseCron(cron, dayMatch);
    return stored.ok ? { id, ...stored.value, ...rest } : fail(issues, `${path}/cron`, stored.error);
  },
};

/** The default restart settings. */
export const DEFAULT_RESTART = {
  policy: "NEVER",
  backoffSeconds: 1,
  backoffFactor: 2,
  maxBackoffSeconds: 300,
} as const;

const restartFields = object<RestartSpec>({
  policy: withDefault(oneOf("NEVER", "ON_FAILURE"), DEFAULT_RESTART.policy),
  activeDeadlineSeconds: optional(integer({ min: 0 })),
  retries: optional(integer({ min: 0 })),
  backoffSeconds: withDefault(seconds, DEFAULT_RESTART.backoffSeconds),
  backoffFactor: withDefault(double({ min: 1 }), DEFAULT_RESTART.backoffFactor),
  maxBackoffSeconds: withDefault(seconds, DEFAULT_RESTART.maxBackoffSeconds),
});

/** The other fields describe retries, so without a policy they mean `ON_FAILURE`, as `--retries` does. */
const restart: Schema<RestartSpec> = {
  read(json, path, issues) {
    const hasFields = isObject(json) && Object.keys(json).length > 0;
    return restartFields.read(hasFields ? { policy: "ON_FAILURE", ...json } : json, path, issues);
  },
};

const artifact = object<JobArtifact>({
  uri: required(nonEmptyText),
  executable: optional(bool),
  extract: optional(bool),
  cache: optional(bool),
  destPath: optional(nonEmptyText),
});

const docker = object<JobDocker>({
  image: required(nonEmptyText),
  forcePullImage: optional(bool),
  privileged: optional(bool),
  parameters: optional(list(object({ key: required(text()), value: required(text()) }))),
});

const ucr = object<JobUcr>({
  image: required(
    object<JobUcr["image"]>({
      id: required(nonEmptyText),
      kind: optional(oneOf("docker", "appc")),
      forcePull: optional(bool),
    }),
  ),
  privileged: optional(bool),
});

const network = object<JobNetwork>({
  name: optional(nonEmptyText),
  mode: withDefault(oneOf("host", "container/bridge", "container"), "container"),
  labels: optional(labels),
});

const volume = object<JobVolume>({
  containerPath: required(nonEmptyText),
  hostPath: optional(nonEmptyText),
  mode: optional(readMode),
  secret: optional(nonEmptyText),
  name: optional(nonEmptyText),
  ...volumeOptions,
});

const operator: Schema<JobConstraint["operator"]> = {
  read(json, path, issues) {
    // `EQ` is Metronome's older name for `IS`.
    return json === "EQ" ? "IS" : oneOf("IS", "LIKE", "UNLIKE").read(json, path, issues);
  },
};
const constraint = object<JobConstraint>({
  attribute: required(nonEmptyText),
  operator: required(operator),
  value: optional(text()),
});

const unreachableTimeout = object<{ readonly inactiveAfterSeconds: number }>({
  inactiveAfterSeconds: required(seconds),
});
const unreachableStrategy: Schema<NonNullable<RunSpec["unreachableStrategy"]>> = {
  read: (json, path, issues) =>
    (typeof json === "string" ? oneOf("disabled") : unreachableTimeout).read(json, path, issues),
};

const runFields = object<Omit<RunSpec, "secretVersions">>({
  cmd: optional(nonEmptyText),
  args: optional(list(text())),
  cpus: withDefault(double({ min: 0.01 }), 1),
  mem: withDefault(mem, 128),
  disk: withDefault(megabytes(double({ min: 0 })), 0),
  gpus: withDefault(integer({ min: 0 }), 0),
  user: optional(nonEmptyText),
  env: withDefault(dictionary(environmentValue), {}),
  secrets: withDefault(secrets, {}),
  artifacts: withDefault(list(artifact), []),
  ulimits: omitIfEmpty(list(text())),
  docker: optional(docker),
  ucr: optional(ucr),
  networks: withDefault(list(network), []),
  volumes: withDefault(list(withDriverChecks(volume)), []),
  configs: omitIfEmpty(configFiles),
  placement: withDefault(object<RunSpec["placement"]>({ constraints: withDefault(list(constraint), []) }), {
    constraints: [],
  }),
  maxLaunchDelay: optional(positive),
  taskKillGracePeriodSeconds: optional(seconds),
  restart: withDefault(restart, DEFAULT_RESTART),
  unreachableStrategy: optional(unreachableStrategy),
  instances: withDefault(integer({ min: 1, max: RUN_TASKS_MAX }), 1),
  parallel: optional(positive),
  timeLimitSeconds: optional(positive),
  gang: optional(bool),
  colocateBy: optional(text({ minLength: 1, maxLength: DEMAND_NAME_CHARACTERS_MAX })),
  untilRank0: optional(bool),
  backfill: optional(bool),
  revocable: optional(bool),
  priority: withDefault(integer(), 0),
  role: optional(text()),
});

export const runSpec = withGpuDefaults(runFields);

export const runParametersSchema = object<RunParameters>({
  args: omitIfEmpty(list(text())),
  env: omitIfEmpty(dictionary(text(), /^[^=\s]+$/)),
});

export const retrySchema = object<RetryRequest>({
  all: optional(bool),
  mem: optional(mem),
  timeLimitSeconds: optional(positive),
});

export const scheduleSchema = schedule;
export const jobSchema = object<Omit<JobDefinition, "pinnedImage">>({
  id: required(id),
  description: optional(text()),
  labels: withDefault(labels, {}),
  dependencies: withDefault(
    list(object<JobDependency>({ id: required(id), enabled: optional(bool) }), { unique: true }),
    [],
  ),
  schedules: withDefault(list(schedule), []),
  run: required(runSpec),
});
