// What a job is, as people write it: Metronome's fields, and those that it does not have. Chronos' jobs become these.
import type { EnvVarValueOrSecret, KVLabels, Secrets } from "../../services/definitions/types.ts";

/** All that has a default is filled in. */
export interface JobDefinition {
  /** Letters, digits, dots, dashes and underscores. */
  readonly id: string;
  readonly description?: string;
  readonly labels: KVLabels;
  /** It runs each time when all of these have succeeded since. Not together with schedules. */
  readonly dependencies: readonly JobDependency[];
  readonly schedules: readonly Schedule[];
  readonly run: Work;
}

export interface JobDependency {
  readonly id: string;
}

export interface Schedule {
  readonly id: string;
  /**
   * Five fields in croner's syntax, which every release evaluates alike: either day field may match, unless the day of week
   * starts with `+`. Absent if there is an `interval`, or if five fields cannot express `cronText`.
   */
  readonly cron?: string;
  /** The expression as the user wrote it, if that differs from `cron`. */
  readonly cronText?: string;
  /** ISO 8601, `R[times]/[start]/period`, as Chronos has it. */
  readonly interval?: string;
  /** Of the IANA database. */
  readonly timezone: string;
  /** A run that could not start by then is not started any more. */
  readonly startingDeadlineSeconds: number;
  readonly concurrencyPolicy: ConcurrencyPolicy;
  readonly enabled: boolean;
  readonly missedRuns: MissedRuns;
}

/** If a cron expression restricts day of month and day of week: Metronome requires both to match, crontab either. */
export type DayMatch = "BOTH" | "EITHER";

/** What becomes of a run whose time has come while another of its job is under way: both, the older one, the newer one. */
export type ConcurrencyPolicy = "ALLOW" | "FORBID" | "REPLACE";

/** Of those that were missed within their starting deadline: one run in place of all, or each. */
export type MissedRuns = "LATEST" | "ALL";

/** What a run does. */
export interface Work {
  readonly cmd?: string;
  readonly args?: readonly string[];
  readonly cpus: number;
  /** Megabytes, as disk. */
  readonly mem: number;
  readonly disk: number;
  readonly gpus: number;
  readonly user?: string;
  readonly env: Readonly<Record<string, EnvVarValueOrSecret>>;
  readonly secrets: Secrets;
  readonly artifacts: readonly JobArtifact[];
  readonly docker?: JobDocker;
  readonly ucr?: JobUcr;
  readonly networks: readonly JobNetwork[];
  readonly volumes: readonly JobVolume[];
  readonly placement: { readonly constraints: readonly JobConstraint[] };
  /** Seconds from the run's making: if nothing of it has a place by then, it has failed. */
  readonly maxLaunchDelay: number;
  readonly taskKillGracePeriodSeconds?: number;
  readonly restart: Restart;
  /** So many tasks, each with an index from 0. */
  readonly instances: number;
  /** So many of them at once at the most. Default: all. */
  readonly parallel?: number;
  /** Each task is killed after so long, and has failed. */
  readonly timeLimitSeconds?: number;
  /** Of runs that wait, those with the higher one come first. */
  readonly priority: number;
  /** Whose offers its tasks take. Default: `*`. */
  readonly role?: string;
}

export interface Restart {
  /** `NEVER`: what has begun does not begin again, whatever ends it. */
  readonly policy: "NEVER" | "ON_FAILURE";
  /** From the run's making: later failures are final. */
  readonly activeDeadlineSeconds?: number;
  /** Of each task. Those that its agent lost do not count. Default: no end. */
  readonly retries?: number;
  /** Before the first retry; each further one waits `backoffFactor` times as long, up to `maxBackoffSeconds`. */
  readonly backoffSeconds: number;
  readonly backoffFactor: number;
  readonly maxBackoffSeconds: number;
}

export interface JobArtifact {
  readonly uri: string;
  readonly executable?: boolean;
  readonly extract?: boolean;
  readonly cache?: boolean;
  readonly destPath?: string;
}

export interface JobDocker {
  readonly image: string;
  readonly forcePullImage?: boolean;
  readonly privileged?: boolean;
  readonly parameters?: readonly { readonly key: string; readonly value: string }[];
}

export interface JobUcr {
  readonly image: { readonly id: string; readonly kind?: "docker" | "appc"; readonly forcePull?: boolean };
  readonly privileged?: boolean;
}

export interface JobNetwork {
  readonly name?: string;
  readonly mode: "host" | "container/bridge" | "container";
  readonly labels?: KVLabels;
}

export interface JobVolume {
  readonly containerPath: string;
  readonly hostPath?: string;
  readonly mode?: "RO" | "RW";
  readonly secret?: string;
}

export interface JobConstraint {
  readonly attribute: string;
  readonly operator: "IS" | "LIKE" | "UNLIKE";
  readonly value?: string;
}
