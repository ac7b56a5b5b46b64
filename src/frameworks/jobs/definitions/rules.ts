// Cross-field validation rules for jobs and schedules.
import { problemOfRole } from "../../../contract/role-names.ts";
import { isExpression } from "../../services/definitions/common-rules.ts";
import type { Detail } from "../../services/definitions/refusal.ts";
import { readInterval } from "../interval.ts";
import { isTimeZone } from "../time-zone.ts";
import type { JobDefinition, Schedule, Work } from "./types.ts";

type Rule<Subject> = readonly [path: string, isBroken: (subject: Subject) => boolean, error: string];

const OF_WORK: readonly Rule<Work>[] = [
  [
    "",
    ({ cmd, args = [], docker, ucr }) => (cmd ?? docker ?? ucr) === undefined && args.length === 0,
    "must specify cmd, args, docker or ucr",
  ],
  ["", ({ cmd, args = [] }) => cmd !== undefined && args.length > 0, "cannot specify both cmd and args"],
  ["", ({ docker, ucr }) => docker !== undefined && ucr !== undefined, "cannot specify both docker and ucr"],
  ["/ucr/image/kind", ({ ucr }) => ucr?.image.kind === "appc", "appc is not supported"],
  ["/ucr/privileged", ({ ucr }) => ucr?.privileged === true, "is not supported: use docker.privileged"],
  [
    "/placement/constraints",
    ({ placement }) =>
      placement.constraints.some(({ operator, value = "" }) => operator !== "IS" && !isExpression(value)),
    "LIKE and UNLIKE need a valid regular expression",
  ],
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
      volumes.some(({ hostPath, secret }) => (hostPath === undefined) === (secret === undefined)),
    "each volume must specify exactly one of hostPath and secret",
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

function problemsOfRole({ role }: Work): readonly Detail[] {
  const problem = role === undefined ? null : problemOfRole(role);
  return problem === null ? [] : [{ path: "/run/role", errors: [problem] }];
}

const OF_SCHEDULES: readonly Rule<Schedule>[] = [
  [
    "",
    ({ cron, cronText = cron, interval }) => (cronText === undefined) === (interval === undefined),
    "must specify exactly one of cron and interval",
  ],
  [
    "/interval",
    ({ interval }) => interval !== undefined && readInterval(interval) === undefined,
    "must be an ISO 8601 repeating interval, such as R/2026-12-24T18:00:00Z/PT1H",
  ],
  ["/timezone", ({ timezone }) => !isTimeZone(timezone), "must be an IANA time zone"],
];

const OF_JOBS: readonly Rule<JobDefinition>[] = [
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

export function problemsOfJob(job: JobDefinition): readonly Detail[] {
  const schedules = job.schedules.flatMap((schedule, at) =>
    problemsOfSchedule(schedule, `/schedules(${at})`),
  );
  return [
    ...broken(OF_JOBS, job, ""),
    ...broken(OF_WORK, job.run, "/run"),
    ...problemsOfRole(job.run),
    ...schedules,
  ];
}

export function problemsOfSchedule(schedule: Schedule, path = ""): readonly Detail[] {
  return broken(OF_SCHEDULES, schedule, path);
}

function broken<Subject>(rules: readonly Rule<Subject>[], subject: Subject, base: string): readonly Detail[] {
  return rules.flatMap(([path, isBroken, error]) =>
    isBroken(subject) ? [{ path: `${base}${path}` || "/", errors: [error] }] : [],
  );
}
