// Converts Chronos jobs to job definitions, and renders job definitions in Chronos' format.

import { isDeepEqual } from "../../../kernel/deep-equal.ts";
import { isObject } from "../../../kernel/is-object.ts";
import { err, ok, type Result } from "../../../kernel/result.ts";
import { detailsOf, newIssues } from "../../shared/definitions/combinators.ts";
import type { Job } from "../core/model.ts";
import { NO_PROGRESS } from "../core/step.ts";
import { hasOffset, periodMs } from "../schedule/interval.ts";
import { type ChronosContainer, type ChronosJob, chronosJob } from "./chronos-schema.ts";
import { NO_DEADLINE_SECONDS } from "./deadlines.ts";
import { hasDisabledDependency } from "./dependencies.ts";
import { toErrorMessage, unknownFieldErrors } from "./parse.ts";
import { DEFAULT_RESTART } from "./schema.ts";
import type { JobDefinition, JobNetwork, RunSpec, Schedule } from "./types.ts";
import { validateJob } from "./validate.ts";

const SCHEDULE_ID = "default";
/** Maps validation error paths to Chronos' field names. */
const CHRONOS_FIELD_NAMES: Readonly<Record<string, string>> = {
  "/schedules(0)/interval": "schedule",
  "/schedules(0)/timezone": "scheduleTimeZone",
  "/run/placement/constraints": "constraints:",
  "/run": "the job",
};
const OPERATORS = { IS: "EQUALS", LIKE: "LIKE", UNLIKE: "UNLIKE" } as const;
/** Chronos cannot express unlimited retries. */
const RETRIES_UNLIMITED = 2 ** 31 - 1;

/**
 * @param findExisting returns the stored job with that name, if any
 * @returns the definition, or an error message that names the invalid fields
 */
export function parseChronosJob(
  json: unknown,
  findExisting: (name: string) => JobDefinition | undefined = () => undefined,
): Result<JobDefinition, string> {
  const issues = newIssues();
  const job = chronosJob.read(json, "", issues);
  const details = [...detailsOf(issues.violations), ...unknownFieldErrors(issues)];
  if (job === undefined || details.length > 0) return err(formatErrors(details));
  const conflict = findConflict(job);
  if (conflict !== undefined) return err(conflict);
  const stored = findExisting(job.name);
  const definition = stored === undefined ? definitionOf(job) : applyUpdate(stored, definitionOf(job));
  const errors = validateJob(definition);
  return errors.length === 0 ? ok(definition) : err(formatErrors(errors));
}

function findConflict({ container, parents, schedule }: ChronosJob): string | undefined {
  if (parents.length > 0 && (schedule ?? "") !== "") return "a job cannot have both schedule and parents";
  if (container?.type === "MESOS" && container.parameters.length > 0)
    return "container/parameters needs the container type DOCKER";
  if (container?.network === "USER" && networksOf(container).length === 0)
    return "container/network USER needs networkName or networkInfos";
  return undefined;
}

/**
 * Applies only the fields that differ from the stored job's GET response. This preserves settings that Chronos' format
 * cannot express: cron expressions, secrets, GPUs and instances.
 */
function applyUpdate(stored: JobDefinition, posted: JobDefinition): JobDefinition {
  const rendered = chronosJob.read(
    renderChronosJob({ definition: stored, progress: NO_PROGRESS }),
    "",
    newIssues(),
  );
  if (rendered === undefined) return posted;
  const base = definitionOf(rendered);
  const [baseSchedule, postedSchedule] = [base.schedules[0], posted.schedules[0]];
  const hasSameTimes = postedSchedule !== undefined && postedSchedule.interval === baseSchedule?.interval;
  const { run, ...definition } = merge(stored, base, posted);
  return {
    ...definition,
    run: isDeepEqual(base.run.restart, posted.run.restart) ? run : { ...run, restart: posted.run.restart },
    schedules: hasSameTimes
      ? stored.schedules.map((schedule) => merge(schedule, baseSchedule, postedSchedule))
      : posted.schedules,
  };
}

/** A three-way merge; lists are replaced as a whole. */
function merge<Value>(stored: Value, base: Value | undefined, posted: Value): Value {
  if (isDeepEqual(base, posted)) return stored;
  if (!isObject(stored) || !isObject(base) || !isObject(posted)) return posted;
  const names = [...new Set([...Object.keys(stored), ...Object.keys(posted)])];
  const entries = names.map((name) => [name, merge(stored[name], base[name], posted[name])]);
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
}

function formatErrors(
  details: readonly { readonly path: string; readonly errors: readonly string[] }[],
): string {
  const named = details.map(
    ({ path, errors }) => [CHRONOS_FIELD_NAMES[path] ?? path.slice(1), errors] as const,
  );
  return named.map(([name, errors]) => `${name} ${errors.map(toErrorMessage).join(", ")}`).join("; ");
}

function definitionOf(job: ChronosJob): JobDefinition {
  const { name, description, owner, ownerName, parents } = job;
  return {
    id: name,
    ...(description === "" ? {} : { description }),
    labels: {
      ...(owner === "" ? {} : { owner }),
      ...(ownerName === "" ? {} : { ownerName }),
    },
    dependencies: parents.map((id) => ({ id, ...(job.disabled && { enabled: false }) })),
    schedules: parents.length === 0 ? [scheduleOf(job)] : [],
    run: runSpecOf(withFetchedCommand(job)),
  };
}

/** `scheduleTimeZone` overrides the start's UTC offset. Without a schedule, Chronos runs the job once, immediately. */
function scheduleOf({ schedule, scheduleTimeZone, epsilon, disabled, concurrent }: ChronosJob): Schedule {
  const [times, start = "", ...period] = (schedule ?? "R1//PT24H").split("/");
  const local = scheduleTimeZone === "" ? start : start.replace(/(T.*?)(Z|[+-][\d:]+)$/, "$1");
  const time = local.replace(/^\d{4}-\d\d-\d\d$/, "$&T00:00:00");
  const offset = fixedOffsetOf(scheduleTimeZone);
  return {
    id: SCHEDULE_ID,
    interval: [times, time && `${time}${offset ?? ""}`, ...period].join("/"),
    timezone: offset === undefined ? scheduleTimeZone || "UTC" : "UTC",
    ...(isDeadline(epsilon) && { startingDeadlineSeconds: secondsOf(epsilon) }),
    concurrencyPolicy: concurrent ? "ALLOW" : "FORBID",
    enabled: !disabled,
    missedRuns: "LATEST",
  };
}

/** Java's custom time zones, such as `GMT+2` and `GMT-03:30`, are offsets from UTC. */
function fixedOffsetOf(zone: string): string | undefined {
  const [, sign, hours, minutes = "00"] = /^GMT([+-])([01]?\d|2[0-3])(?::?([0-5]\d))?$/.exec(zone) ?? [];
  return hours === undefined ? undefined : `${sign}${hours.padStart(2, "0")}:${minutes}`;
}

function isDeadline(epsilon: string | null): epsilon is string {
  return epsilon !== null && secondsOf(epsilon) !== NO_DEADLINE_SECONDS;
}

function secondsOf(period: string): number {
  return Math.max(1, Math.round(periodMs(period) / 1_000));
}

/** If the command is a URL, Chronos downloads the file and runs it. */
function withFetchedCommand(job: ChronosJob): ChronosJob {
  const name = /^(?:https?|ftps?):\/\/\S+\/([^\s/?#'"]+)$/.exec(job.command)?.[1];
  if (name === undefined) return job;
  const file = { uri: job.command, executable: true, extract: false, cache: false, output_file: "" };
  return { ...job, command: `'./${name}'`, shell: true, fetch: [...job.fetch, file] };
}

function runSpecOf(job: ChronosJob): RunSpec {
  const { command, shell, cpus, mem, disk, epsilon, runAsUser, maxCompletionTime, retries } = job;
  const argv = [...(command === "" ? [] : [command]), ...job.arguments];
  return {
    // Chronos appends the arguments to a shell command, although its documentation says that it ignores them.
    ...(shell && command !== "" ? { cmd: argv.join(" ") } : { args: argv }),
    cpus,
    mem,
    disk,
    gpus: 0,
    ...(runAsUser === "" ? {} : { user: runAsUser }),
    env: Object.fromEntries(job.environmentVariables.map(({ name, value }) => [name, value])),
    secrets: {},
    artifacts: artifactsOf(job),
    ...containerOf(job.container),
    placement: { constraints: job.constraints },
    ...(isDeadline(epsilon) && job.parents.length > 0 && { maxLaunchDelay: secondsOf(epsilon) }),
    restart: { ...DEFAULT_RESTART, policy: "ON_FAILURE", retries },
    instances: 1,
    priority: job.highPriority ? 1 : 0,
    ...(maxCompletionTime === 0 ? {} : { timeLimitSeconds: maxCompletionTime }),
  };
}

/** Deduplicates URIs, because Chronos' job list returns each one in both `fetch` and `uris`. */
function artifactsOf({ fetch, uris }: ChronosJob): RunSpec["artifacts"] {
  const fetched = new Set(fetch.map(({ uri }) => uri));
  return [
    ...uris
      .filter((uri) => !fetched.has(uri))
      .map((uri) => ({ uri, cache: false, extract: true, executable: false })),
    ...fetch.map(({ output_file: destPath, ...file }) => (destPath === "" ? file : { ...file, destPath })),
  ];
}

function containerOf(
  container: ChronosContainer | null,
): Pick<RunSpec, "docker" | "ucr" | "networks" | "volumes"> {
  if (container === null) return { networks: [], volumes: [] };
  const { type, image, forcePullImage, parameters, volumes } = container;
  return {
    ...(type === "DOCKER"
      ? { docker: { image, forcePullImage, parameters } }
      : { ucr: { image: { id: image, forcePull: forcePullImage } } }),
    networks: networksOf(container),
    volumes: volumes.map(({ containerPath, hostPath, mode }) => ({ containerPath, hostPath, mode })),
  };
}

function networksOf({ network, networkName, networkInfos }: ChronosContainer): readonly JobNetwork[] {
  const named = [...(networkName === "" ? [] : [{ name: networkName, labels: [] }]), ...networkInfos];
  if (named.length === 0) return network === "BRIDGE" ? [{ mode: "container/bridge" }] : [];
  return named.map(({ name, labels }) => ({
    mode: "container",
    name,
    ...(labels.length === 0
      ? {}
      : { labels: Object.fromEntries(labels.map(({ key, value }) => [key, value])) }),
  }));
}

export function renderChronosJob({ definition, progress }: Job): object {
  const { id, description = "", labels, dependencies, schedules, run } = definition;
  const { cmd, args = [], cpus, mem, disk, user = "", env, artifacts, placement, restart } = run;
  const [schedule] = schedules;
  return {
    name: id,
    command: cmd ?? args[0] ?? "",
    shell: cmd !== undefined,
    arguments: cmd === undefined ? args.slice(1) : [],
    description,
    cpus,
    mem,
    disk,
    runAsUser: user,
    owner: labels.owner ?? "",
    ownerName: labels.ownerName ?? "",
    executor: "",
    executorFlags: "",
    retries: restart.policy === "NEVER" ? 0 : (restart.retries ?? RETRIES_UNLIMITED),
    highPriority: run.priority > 0,
    ...(run.timeLimitSeconds === undefined ? {} : { maxCompletionTime: run.timeLimitSeconds }),
    disabled: schedule?.enabled === false || hasDisabledDependency(dependencies),
    concurrent: schedule?.concurrencyPolicy === "ALLOW",
    successCount: progress.successCount,
    errorCount: progress.failureCount,
    lastSuccess: timeOrEmpty(progress.lastSuccessAt),
    lastError: timeOrEmpty(progress.lastFailureAt),
    environmentVariables: Object.entries(env).flatMap(([name, value]) =>
      typeof value === "string" ? [{ name, value }] : [],
    ),
    fetch: artifacts.map(({ destPath, ...file }) =>
      destPath === undefined ? file : { ...file, output_file: destPath },
    ),
    uris: [],
    constraints: placement.constraints.map(({ attribute, operator, value = "" }) => [
      attribute,
      OPERATORS[operator],
      value,
    ]),
    ...renderContainer(run),
    ...(dependencies.length > 0
      ? { parents: dependencies.map((parent) => parent.id), ...renderEpsilon(run.maxLaunchDelay) }
      : renderSchedule(schedule)),
  };
}

function renderSchedule(schedule: Schedule | undefined): object {
  if (schedule === undefined) return { schedule: "" };
  const { interval = "", timezone, startingDeadlineSeconds } = schedule;
  const [times = "", start = "", period = ""] = interval.split("/");
  const zoned = start === "" || hasOffset(start) ? start : `${start}Z`;
  return {
    schedule: interval === "" ? "" : [times, zoned, period].join("/"),
    scheduleTimeZone: hasOffset(start) ? "" : timezone,
    ...renderEpsilon(startingDeadlineSeconds),
  };
}

function renderEpsilon(seconds = NO_DEADLINE_SECONDS): { readonly epsilon: string } {
  return { epsilon: `PT${seconds}S` };
}

function renderContainer({ docker, ucr, volumes, networks }: RunSpec): object {
  const image = docker?.image ?? ucr?.image.id;
  if (image === undefined) return {};
  const [network] = networks;
  const named = networks.flatMap(({ name, labels = {} }) =>
    name === undefined
      ? []
      : { name, labels: Object.entries(labels).map(([key, value]) => ({ key, value })) },
  );
  return {
    container: {
      type: docker === undefined ? "MESOS" : "DOCKER",
      image,
      network: network?.mode === "container/bridge" ? "BRIDGE" : named.length > 0 ? "USER" : "HOST",
      networkInfos: named,
      volumes: volumes.filter(({ hostPath }) => hostPath !== undefined),
      forcePullImage: docker?.forcePullImage ?? ucr?.image.forcePull ?? false,
      parameters: docker?.parameters ?? [],
    },
  };
}

function timeOrEmpty(ms: number | undefined): string {
  return ms === undefined ? "" : new Date(ms).toISOString();
}
