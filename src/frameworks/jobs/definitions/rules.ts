// What must hold between the fields of a job.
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
    "says nothing to run: give cmd, args, docker or ucr",
  ],
  ["", ({ cmd, args = [] }) => cmd !== undefined && args.length > 0, "has cmd and args: give one of them"],
  [
    "",
    ({ docker, ucr }) => docker !== undefined && ucr !== undefined,
    "has docker and ucr: give one of them",
  ],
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
    "a network of the mode container has a name, and no other has one",
  ],
  [
    "/networks",
    ({ networks }) => networks.length > 1 && networks.some(({ mode }) => mode !== "container"),
    "host and container/bridge stand alone",
  ],
  [
    "/networks",
    ({ networks }) => new Set(networks.map(({ name }) => name)).size < networks.length,
    "two of them have the same name",
  ],
  [
    "/volumes",
    ({ volumes }) =>
      volumes.some(({ hostPath, secret }) => (hostPath === undefined) === (secret === undefined)),
    "each has either hostPath or secret",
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
    "env or volumes name a secret that is not there",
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
    "has either cron or interval",
  ],
  [
    "/interval",
    ({ interval }) => interval !== undefined && readInterval(interval) === undefined,
    "is no repeating interval, such as R/2026-12-24T18:00:00Z/PT1H",
  ],
  ["/timezone", ({ timezone }) => !isTimeZone(timezone), "is no time zone of the IANA database"],
];

const OF_JOBS: readonly Rule<JobDefinition>[] = [
  [
    "/dependencies",
    ({ dependencies, schedules }) => dependencies.length > 0 && schedules.length > 0,
    "a job has schedules or dependencies, not both",
  ],
  [
    "/schedules",
    ({ schedules }) => new Set(schedules.map(({ id }) => id)).size < schedules.length,
    "two of them have the same id",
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
