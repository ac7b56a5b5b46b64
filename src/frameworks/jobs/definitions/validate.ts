// Cross-field validation rules for jobs and schedules.

import { pathOfJob } from "../../../contract/auth/service-rules.ts";
import { EXPECTED_ULIMIT, parseUlimitText } from "../../../contract/container-options/rlimits.ts";
import { validateRole } from "../../../contract/role-names.ts";
import { BACKFILL_GRACE_SECONDS_MAX, GANG_TASKS_MAX } from "../../sdk/pure.ts";
import { detailsOf } from "../../shared/definitions/combinators.ts";
import { validateConfigs } from "../../shared/definitions/config-files.ts";
import { validateNamedVolumes } from "../../shared/definitions/named-volumes.ts";
import type { Detail } from "../../shared/definitions/rejection.ts";
import { isValidRegex, regexLengthError, within } from "../../shared/definitions/violations.ts";
import { parseInterval } from "../schedule/interval.ts";
import { isTimeZone } from "../schedule/time-zone.ts";
import type { JobDefinition, RunSpec, Schedule } from "./types.ts";
import { containerOfJob } from "./volumes.ts";

type Rule<Subject> = readonly [path: string, isViolated: (subject: Subject) => boolean, error: string];

const RUN_SPEC_RULES: readonly Rule<RunSpec>[] = [
  [
    "",
    ({ cmd, args = [], docker, ucr }) => (cmd ?? docker ?? ucr) === undefined && args.length === 0,
    "must specify cmd, args, docker or ucr",
  ],
  ["", ({ cmd, args = [] }) => cmd !== undefined && args.length > 0, "cannot specify both cmd and args"],
  ["", ({ docker, ucr }) => docker !== undefined && ucr !== undefined, "cannot specify both docker and ucr"],
  [
    "/instances",
    ({ gang, instances }) => gang === true && instances > GANG_TASKS_MAX,
    `a gang can have at most ${GANG_TASKS_MAX} tasks (GANG_TASKS_MAX)`,
  ],
  [
    "/parallel",
    ({ gang, instances, parallel = instances }) => gang === true && parallel < instances,
    "all tasks of a gang run at the same time",
  ],
  ["/revocable", ({ revocable, gang }) => revocable === true && gang === true, "a gang cannot be revocable"],
  [
    "/revocable",
    ({ revocable, gpus }) => revocable === true && gpus > 0,
    "a job with GPUs cannot be revocable",
  ],
  [
    "/revocable",
    ({ revocable, backfill }) => revocable === true && backfill === true,
    "a revocable job cannot use backfill, because revocable resources are never held",
  ],
  ["/colocateBy", ({ gang, colocateBy }) => gang !== true && colocateBy !== undefined, "needs gang"],
  ["/untilRank0", ({ gang, untilRank0 }) => gang !== true && untilRank0 === true, "needs gang"],
  [
    "/taskKillGracePeriodSeconds",
    ({ backfill, taskKillGracePeriodSeconds = 0 }) =>
      backfill === true && taskKillGracePeriodSeconds > BACKFILL_GRACE_SECONDS_MAX,
    `must be at most ${BACKFILL_GRACE_SECONDS_MAX} with backfill (BACKFILL_GRACE_SECONDS_MAX)`,
  ],
  [
    "/ulimits",
    ({ ulimits = [] }) => ulimits.some((text) => parseUlimitText(text) === undefined),
    `each must be ${EXPECTED_ULIMIT}`,
  ],
  ["/ucr/image/kind", ({ ucr }) => ucr?.image.kind === "appc", "appc is not supported"],
  ["/ucr/privileged", ({ ucr }) => ucr?.privileged === true, "is not supported: use docker.privileged"],
  [
    "/networks",
    ({ networks }) => networks.some(({ mode, name }) => (mode === "container") !== (name !== undefined)),
    "name is required for mode container and not allowed for other modes",
  ],
  [
    "/networks",
    ({ networks }) => networks.length > 1 && networks.some(({ mode }) => mode !== "container"),
    "host and container/bridge cannot be combined with other networks",
  ],
  [
    "/networks",
    ({ networks }) => new Set(networks.map(({ name }) => name)).size < networks.length,
    "network names must be unique",
  ],
  [
    "/volumes",
    ({ volumes }) =>
      volumes.some(
        ({ hostPath, secret, name }) =>
          [hostPath, secret, name].filter((each) => each !== undefined).length !== 1,
      ),
    "each volume must specify exactly one of hostPath, secret and name",
  ],
  [
    "/volumes",
    ({ volumes }) => volumes.some(({ name, subpath, driverOptions }) => !name && (subpath ?? driverOptions)),
    "subpath and driverOptions need a volume with a name",
  ],
  [
    "/volumes",
    ({ volumes }) => volumes.some(({ name, driver }) => !name && driver),
    "driver needs a volume with a name",
  ],
  [
    "/secrets",
    ({ env, volumes, secrets }) => {
      const used = [
        ...Object.values(env).map((value) => (typeof value === "string" ? undefined : value.secret)),
      ];
      const all = [...used, ...volumes.map(({ secret }) => secret)];
      return all.some((name) => name !== undefined && !Object.hasOwn(secrets, name));
    },
    "env or volumes refer to an undefined secret",
  ],
];

function validateRegexes({ placement }: RunSpec): readonly Detail[] {
  const errors = placement.constraints.flatMap(({ operator, value = "" }) =>
    operator === "IS"
      ? []
      : (regexLengthError(value) ??
        (isValidRegex(value) ? [] : "LIKE and UNLIKE need a valid regular expression")),
  );
  return errors.length === 0 ? [] : [{ path: "/run/placement/constraints", errors: [...new Set(errors)] }];
}

function validateRunRole({ role }: RunSpec): readonly Detail[] {
  const error = role === undefined ? null : validateRole(role);
  return error === null ? [] : [{ path: "/run/role", errors: [error] }];
}

function validateMounts({ id, run }: JobDefinition): readonly Detail[] {
  const { configs, docker, ucr, volumes } = run;
  const hasImage = (docker ?? ucr) !== undefined;
  const volumePaths = volumes.map(({ containerPath }) => containerPath);
  return detailsOf([
    ...within("/run/configs", validateConfigs(configs, { hasImage, volumePaths })),
    ...within("/run/volumes", validateNamedVolumes(pathOfJob(id), containerOfJob(run), { hasImage })),
  ]);
}

const SCHEDULE_RULES: readonly Rule<Schedule>[] = [
  [
    "",
    ({ cron, cronText = cron, interval }) => (cronText === undefined) === (interval === undefined),
    "must specify exactly one of cron and interval",
  ],
  [
    "/interval",
    ({ interval }) => interval !== undefined && parseInterval(interval) === undefined,
    "must be an ISO 8601 repeating interval, such as R/2026-12-24T18:00:00Z/PT1H",
  ],
  ["/timezone", ({ timezone }) => !isTimeZone(timezone), "must be an IANA time zone"],
];

const JOB_RULES: readonly Rule<JobDefinition>[] = [
  [
    "/dependencies",
    ({ dependencies, schedules }) => dependencies.length > 0 && schedules.length > 0,
    "a job cannot have both schedules and dependencies",
  ],
  [
    "/schedules",
    ({ schedules }) => new Set(schedules.map(({ id }) => id)).size < schedules.length,
    "schedule ids must be unique",
  ],
];

export function validateJob(job: JobDefinition): readonly Detail[] {
  const schedules = job.schedules.flatMap((schedule, index) =>
    validateSchedule(schedule, `/schedules(${index})`),
  );
  return [
    ...checkRules(JOB_RULES, job, ""),
    ...checkRules(RUN_SPEC_RULES, job.run, "/run"),
    ...validateRegexes(job.run),
    ...validateRunRole(job.run),
    ...validateMounts(job),
    ...schedules,
  ];
}

export function validateSchedule(schedule: Schedule, path = ""): readonly Detail[] {
  return checkRules(SCHEDULE_RULES, schedule, path);
}

function checkRules<Subject>(
  rules: readonly Rule<Subject>[],
  subject: Subject,
  base: string,
): readonly Detail[] {
  return rules.flatMap(([path, isViolated, error]) =>
    isViolated(subject) ? [{ path: `${base}${path}` || "/", errors: [error] }] : [],
  );
}
