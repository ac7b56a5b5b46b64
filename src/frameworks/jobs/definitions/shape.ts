// The schema of a job: Metronome's fields with their limits and defaults, and Tepui's extensions.
import {
  dictionary,
  fail,
  flag,
  list,
  object,
  oneOf,
  optional,
  type Reader,
  real,
  required,
  text,
  whole,
  withDefault,
} from "../../services/definitions/reader.ts";
import { environmentValue, labels, readMode, secrets, someText } from "../../services/definitions/shapes.ts";
import { RUN_TASKS_MAX } from "../core/limits.ts";
import { readCron } from "../cron.ts";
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
  Restart,
  Schedule,
  Work,
} from "./types.ts";

/** Task ids start with the job id and are limited to 255 characters. */
const ID_CHARACTERS_MAX = 200;
/** Chronos' name syntax, a superset of Metronome's, because both APIs serve the same jobs. */
const ID = /^(?!\.+$)[\w.-]+$/;

export const id = text({ minLength: 1, maxLength: ID_CHARACTERS_MAX, matches: (value) => ID.test(value) });
const seconds = real({ min: 0 });
const positive = whole({ min: 1 });

const scheduleFields = object<Omit<Schedule, "cronText"> & { readonly dayMatch?: DayMatch }>({
  id: required(id),
  cron: optional(someText),
  dayMatch: optional(oneOf("BOTH", "EITHER")),
  interval: optional(someText),
  timezone: withDefault(text(), "UTC"),
  startingDeadlineSeconds: withDefault(positive, 900),
  concurrencyPolicy: withDefault(oneOf("ALLOW", "FORBID", "REPLACE"), "ALLOW"),
  enabled: withDefault(flag, true),
  missedRuns: withDefault(oneOf("LATEST", "ALL"), "LATEST"),
});

const schedule: Reader<Schedule> = {
  read(json, path, notes) {
    const read = scheduleFields.read(json, path, notes);
    if (read === undefined) return undefined;
    const { id, cron, dayMatch, ...rest } = read;
    if (cron === undefined)
      return dayMatch === undefined
        ? { id, ...rest }
        : fail(notes, `${path}/dayMatch`, "needs a cron expression");
    const stored = readCron(cron, dayMatch);
    return stored.ok ? { id, ...stored.value, ...rest } : fail(notes, `${path}/cron`, stored.error);
  },
};

/** The default restart settings. */
export const RESTART = {
  policy: "NEVER",
  backoffSeconds: 1,
  backoffFactor: 2,
  maxBackoffSeconds: 300,
} as const;

const restart = object<Restart>({
  policy: required(oneOf("NEVER", "ON_FAILURE")),
  activeDeadlineSeconds: optional(whole({ min: 0 })),
  retries: optional(whole({ min: 0 })),
  backoffSeconds: withDefault(seconds, RESTART.backoffSeconds),
  backoffFactor: withDefault(real({ min: 1 }), RESTART.backoffFactor),
  maxBackoffSeconds: withDefault(seconds, RESTART.maxBackoffSeconds),
});

const artifact = object<JobArtifact>({
  uri: required(someText),
  executable: optional(flag),
  extract: optional(flag),
  cache: optional(flag),
  destPath: optional(someText),
});

const docker = object<JobDocker>({
  image: required(someText),
  forcePullImage: optional(flag),
  privileged: optional(flag),
  parameters: optional(list(object({ key: required(text()), value: required(text()) }))),
});

const ucr = object<JobUcr>({
  image: required(
    object<JobUcr["image"]>({
      id: required(someText),
      kind: optional(oneOf("docker", "appc")),
      forcePull: optional(flag),
    }),
  ),
  privileged: optional(flag),
});

const network = object<JobNetwork>({
  name: optional(someText),
  mode: required(oneOf("host", "container/bridge", "container")),
  labels: optional(labels),
});

const volume = object<JobVolume>({
  containerPath: required(someText),
  hostPath: optional(someText),
  mode: optional(readMode),
  secret: optional(someText),
});

const operator: Reader<JobConstraint["operator"]> = {
  read(json, path, notes) {
    // `EQ` is Metronome's older name for `IS`.
    return json === "EQ" ? "IS" : oneOf("IS", "LIKE", "UNLIKE").read(json, path, notes);
  },
};
const constraint = object<JobConstraint>({
  attribute: required(someText),
  operator: required(operator),
  value: optional(text()),
});

const work = object<Work>({
  cmd: optional(someText),
  args: optional(list(text())),
  cpus: withDefault(real({ min: 0.01 }), 1),
  mem: withDefault(real({ min: 1 }), 128),
  disk: withDefault(real({ min: 0 }), 0),
  gpus: withDefault(whole({ min: 0 }), 0),
  user: optional(someText),
  env: withDefault(dictionary(environmentValue), {}),
  secrets: withDefault(secrets, {}),
  artifacts: withDefault(list(artifact), []),
  docker: optional(docker),
  ucr: optional(ucr),
  networks: withDefault(list(network), []),
  volumes: withDefault(list(volume), []),
  placement: withDefault(object<Work["placement"]>({ constraints: withDefault(list(constraint), []) }), {
    constraints: [],
  }),
  maxLaunchDelay: withDefault(positive, 3_600),
  taskKillGracePeriodSeconds: optional(seconds),
  restart: withDefault(restart, RESTART),
  instances: withDefault(whole({ min: 1, max: RUN_TASKS_MAX }), 1),
  parallel: optional(positive),
  timeLimitSeconds: optional(positive),
  priority: withDefault(whole(), 0),
  role: optional(text()),
});

export const wholeSchedule = schedule;
export const wholeJob = object<JobDefinition>({
  id: required(id),
  description: optional(text()),
  labels: withDefault(labels, {}),
  dependencies: withDefault(list(object<JobDependency>({ id: required(id) }), { unique: true }), []),
  schedules: withDefault(list(schedule), []),
  run: required(work),
});
