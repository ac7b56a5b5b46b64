// The public types of `tepui/simulation` that concern services and jobs.

/** The quota and the policy of a namespace. */
export interface NamespaceSpec {
  /** Guaranteed amounts by resource name, with `mem` and `disk` in MB. Default: none. */
  readonly guarantees?: Readonly<Record<string, number>>;
  /** Maximum amounts by resource name. Default: none. */
  readonly limits?: Readonly<Record<string, number>>;
  /** The rules of the workload policy that differ from the default, as in `tepui namespace show --json`. */
  readonly policy?: Readonly<Record<string, unknown>>;
}

/** Options of `cluster.apply`. */
export interface ApplyOptions {
  /** The namespace to which the names in the file are relative, like `--namespace`. */
  readonly namespace?: string;
  /** The values of the file's variables, like `--set`. */
  readonly set?: Readonly<Record<string, string>>;
  /** Deploys a copy with its own services, jobs and volumes, like `--name`. */
  readonly name?: string;
  /** Removes the application and its volumes after this `Duration`, like `--expire-after`. Default: never. */
  readonly expireAfter?: string | number;
  /** The name of the stack that a Compose file creates or updates. Default: the file's `name`, or that of its directory. */
  readonly stack?: string;
  /** Cancels conflicting deployments, like `--force`. Default: false. */
  readonly force?: boolean;
  /** Deletes the apps and groups that a group in the file omits, like `--prune`. Default: false. */
  readonly prune?: boolean;
  /** Unmounts the volumes that the file omits, like `--drop-volumes`. Default: false. */
  readonly dropVolumes?: boolean;
  /** Whether to wait until the deployment has completed or paused. Default: true. */
  readonly wait?: boolean;
  /** Timeout of that wait, as a `Duration` of virtual time. Default: 10 minutes. */
  readonly within?: string | number;
}

/** The result of `cluster.apply`. */
export interface ApplyResult {
  /** The paths of the services or jobs that were created, updated or deleted. */
  readonly changed: readonly string[];
  /** One message for each field of the file that has no effect. */
  readonly warnings: readonly string[];
}

/** A release of an application, as returned by `cluster.releases`. */
export interface Release {
  /** Its number, from 1. */
  readonly number: number;
  /** `running`, `paused`, `failing`, or the outcome: `finished`, `failed`, `rolled-back`, `superseded` or `canceled`. */
  readonly status: string;
  /** For a rollback: the release that it returns to. */
  readonly restores?: number;
  /** Why it has not finished. */
  readonly reason?: string;
  /** The paths of its services. */
  readonly services: readonly string[];
  /** The paths of its jobs. */
  readonly jobs: readonly string[];
}

/** The parameters of one run of a job. */
export interface JobParameters {
  /** The run's arguments. */
  readonly args?: readonly string[];
  /** Additional environment variables. */
  readonly env?: Readonly<Record<string, string>>;
}

/** A service, as returned by `cluster.service`. */
export interface ServiceView {
  /** Such as `/shop/web`. */
  readonly path: string;
  /** The state in the web UI: `running`, `starting`, `deploying`, `waiting`, `unhealthy`, `failing` or `stopped`. */
  readonly state: string;
  /** The desired number of instances. */
  readonly instances: number;
  /** The instances whose containers are actually running, of any version. */
  readonly running: number;
  /**
   * The instances that have passed their checks and would serve a request now. An instance stops counting as soon as it fails,
   * even if the scheduler has not noticed that yet.
   */
  readonly healthy: number;
  /** The instances that wait for resources. */
  readonly waiting: number;
  /** Whether a deployment of the service is in progress. */
  readonly deploying: boolean;
  /** The canaries that count as `healthy`, until they are promoted or rolled back. */
  readonly canaries: number;
  /** Whether its deployment waits only for the promotion of healthy canaries. */
  readonly paused: boolean;
  /** The hostname of each running instance's agent, sorted. */
  readonly agents: readonly string[];
  /** Of a service with members, in the order of their numbers. `agent` is a hostname, and empty before the first launch. */
  readonly members: readonly { readonly number: number; readonly agent: string; readonly healthy: boolean }[];
  /** The current definition, with its defaults. `cluster.apply` accepts a changed copy. */
  readonly definition: {
    readonly env?: Readonly<Record<string, unknown>>;
    readonly [field: string]: unknown;
  };
}

/** A job, as returned by `cluster.job`. */
export interface JobView {
  /** Such as `/shop/report`. */
  readonly path: string;
  /** `never run`, `waiting`, `running`, or the outcome of the latest run: `succeeded`, `failed` or `stopped`. */
  readonly state: string;
  /** The number of runs that are waiting or running. */
  readonly active: number;
  /** The number of runs that have succeeded. */
  readonly succeeded: number;
  /** The number of runs that have failed. */
  readonly failed: number;
}

/** Work that waits, as returned by `cluster.queue`. */
export interface QueueView {
  /** The kind of work. */
  readonly kind: "service" | "job" | "container" | "kubernetes" | "framework";
  /** Its name in `tepui queue`. */
  readonly name: string;
  /** The number of waiting tasks. Null if the framework does not state it. */
  readonly count: number | null;
  /** Why the work waits. */
  readonly reason: string;
}

/** A named volume, as returned by `cluster.volumes`. */
export interface VolumeView {
  /** Such as `shop/pgdata`. */
  readonly name: string;
  /** Hostname of the agent that has the volume. */
  readonly agent: string;
}
