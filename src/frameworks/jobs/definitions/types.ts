// The job definition: Metronome's fields plus Tepui's extensions. Chronos jobs are converted to these types.

import type { StorageOptions } from "../../../contract/container-options/storage.ts";
import type { SecretVersions } from "../../../kernel/secret-versions.ts";
import type { ConfigFile, EnvVarValueOrSecret, KVLabels, Secrets } from "../../shared/definitions/types.ts";

/** A job with all defaults filled in. */
export interface JobDefinition {
  /** Letters, digits, dots, dashes and underscores. */
  readonly id: string;
  readonly description?: string;
  readonly labels: KVLabels;
  /** The job runs whenever all of these have succeeded since its last run. Mutually exclusive with `schedules`. */
  readonly dependencies: readonly JobDependency[];
  readonly schedules: readonly Schedule[];
  readonly run: RunSpec;
  /** Set by a release whose services have the same image. Clients cannot set it. */
  readonly pinnedImage?: { readonly name: string; readonly digest: string };
}

export interface JobDependency {
  readonly id: string;
  /** While a dependency is disabled, the job runs only on request. True by default. */
  readonly enabled?: boolean;
}

export interface Schedule {
  readonly id: string;
  /**
   * Five fields in croner's syntax, which all releases evaluate the same way: either day field may match, unless the
   * day of week starts with `+`. Absent if there is an `interval`, or if five fields cannot express `cronText`.
   */
  readonly cron?: string;
  /** The expression as the user wrote it, if that differs from `cron`. */
  readonly cronText?: string;
  /** An ISO 8601 repeating interval, `R[times]/[start]/period`, as in Chronos. */
  readonly interval?: string;
  /** An IANA time zone name. */
  readonly timezone: string;
  /**
   * A missed run is skipped after this time, and a waiting run fails. By default, a missed run is skipped after 15 minutes,
   * and a run waits without a deadline.
   */
  readonly startingDeadlineSeconds?: number;
  readonly concurrencyPolicy: ConcurrencyPolicy;
  readonly enabled: boolean;
  readonly missedRuns: MissedRuns;
}

/** If a cron expression restricts day of month and day of week: Metronome requires both to match, crontab either. */
export type DayMatch = "BOTH" | "EITHER";

/** How to handle a due run while another run of the job is active: run both, skip the new run, or stop the old run. */
export type ConcurrencyPolicy = "ALLOW" | "FORBID" | "REPLACE";

/** How to catch up on missed runs within their starting deadline: run only the latest, or all of them. */
export type MissedRuns = "LATEST" | "ALL";

/** The specification of a job's runs: Metronome's `run` object. */
export interface RunSpec {
  readonly cmd?: string;
  readonly args?: readonly string[];
  readonly cpus: number;
  /** `mem` and `disk` are in megabytes. */
  readonly mem: number;
  readonly disk: number;
  readonly gpus: number;
  readonly user?: string;
  readonly env: Readonly<Record<string, EnvVarValueOrSecret>>;
  readonly secrets: Secrets;
  /** The values that its tasks get. The core sets it, and clients cannot. */
  readonly secretVersions?: SecretVersions;
  readonly artifacts: readonly JobArtifact[];
  /** Resource limits as `NAME=SOFT[:HARD]`, such as `memlock=-1` for unlimited locked memory. */
  readonly ulimits?: readonly string[];
  readonly docker?: JobDocker;
  readonly ucr?: JobUcr;
  readonly networks: readonly JobNetwork[];
  readonly volumes: readonly JobVolume[];
  readonly configs?: readonly ConfigFile[];
  readonly placement: { readonly constraints: readonly JobConstraint[] };
  /** The run fails if no task is launched within this many seconds of its creation. Default: no deadline. */
  readonly maxLaunchDelay?: number;
  readonly taskKillGracePeriodSeconds?: number;
  readonly restart: RestartSpec;
  /** When an unreachable task counts as lost. With `disabled`, the run waits until the agent returns or is marked gone. */
  readonly unreachableStrategy?: "disabled" | { readonly inactiveAfterSeconds: number };
  /** The number of tasks. Their indexes start at 0. */
  readonly instances: number;
  /** The maximum number of concurrent tasks. Default: all. */
  readonly parallel?: number;
  /** A task that runs longer is killed and counts as failed. */
  readonly timeLimitSeconds?: number;
  /** The tasks start together or not at all. If one is preempted or is to be retried, all start again. */
  readonly gang?: boolean;
  /** A gang prefers agents that agree in this: `zone`, `region`, `hostname`, or an attribute such as `rack`. */
  readonly colocateBy?: string;
  /** A gang succeeds as soon as its task 0 does, and its other tasks are stopped. */
  readonly untilRank0?: boolean;
  /** A task may use resources that are held for other work, and is then preempted when that work can start. */
  readonly backfill?: boolean;
  /** The tasks use only revocable CPUs and memory. An evicted task returns to the queue without using a retry. */
  readonly revocable?: boolean;
  /** Higher priorities are launched first, are preempted last, and may preempt lower ones in their role. */
  readonly priority: number;
  /** The role whose offers the tasks use. Default: `*`. */
  readonly role?: string;
}

/** What one run adds to its job. */
export interface RunParameters {
  /** Appended to the command. */
  readonly args?: readonly string[];
  /** They replace the job's variables of the same name. */
  readonly env?: Readonly<Record<string, string>>;
}

/** Repeats tasks of a run. */
export interface RetryRequest extends Partial<Pick<RunSpec, "mem" | "timeLimitSeconds">> {
  /** Also repeats the tasks that succeeded. */
  readonly all?: boolean;
}

export interface RestartSpec {
  /** `NEVER`: a task that has started is not restarted, even if its agent is lost, unless it was preempted. */
  readonly policy: "NEVER" | "ON_FAILURE";
  /** Failures later than this after the run's creation are not retried. */
  readonly activeDeadlineSeconds?: number;
  /** The retry limit per task. Lost tasks do not count. Default: unlimited. */
  readonly retries?: number;
  /**
   * The delay before the first retry. It is multiplied by `backoffFactor` for each further retry, up to
   * `maxBackoffSeconds`.
   */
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
  /** A named volume, and the megabytes of disk to reserve if it is new. */
  readonly name?: string;
  readonly size?: number;
  readonly noCopy?: boolean;
  /** The directory or file of the volume to mount. */
  readonly subpath?: string;
  /** Mounts shared storage, such as an NFS export, instead of a directory on one agent. */
  readonly driverOptions?: StorageOptions;
  /** `rbd` keeps the volume on Ceph, so that its tasks can run on any agent. */
  readonly driver?: "local" | "rbd";
}

export interface JobConstraint {
  readonly attribute: string;
  readonly operator: "IS" | "LIKE" | "UNLIKE";
  readonly value?: string;
}
