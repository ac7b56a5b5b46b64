// The public types of `tepui/simulation`.

import type { MasterResponseGetState, TaskState } from "../contract/types.ts";
import type { Platform } from "../frameworks/sdk/platform.ts";
import type { PoolInfo, PoolRequest } from "../kernel/agents/pools.ts";
import type {
  ApplyOptions,
  ApplyResult,
  JobParameters,
  JobView,
  NamespaceSpec,
  QueueView,
  Release,
  ServiceView,
  VolumeView,
} from "./built-ins/types.ts";
import type { ForkReport } from "./fork/types.ts";
import type { SimulationFindings } from "./report/types.ts";

/** A duration such as `"10 minutes"`, `"1m 30s"` or `"500 ms"`, or a number of milliseconds. */
export type Duration = string | number;

/** Options of `simulate`. */
export interface SimulationOptions {
  /**
   * Starts from a real cluster's log: a master's data directory, an export, a backup or a support bundle. Its agents, running
   * tasks and waiting work continue. The log is read once, and never changed. Default: an empty cluster.
   */
  readonly from?: string | URL;
  /** The moment of `from`: an entry's index, or a time as in `tepui why --at`, such as `"03:12 UTC"`. Default: the end of the log. */
  readonly at?: string | number | Date;
  /** Number of masters. Default: 3 or, with `from`, as recorded. */
  readonly masters?: number;
  /** Number of agents, or a list of agent specs. Default: 3 agents with 4 CPUs and 8 GB of memory each. */
  readonly agents?: number | readonly AgentSpec[];
  /** Whether the masters preempt tasks. Default: true. */
  readonly preemption?: boolean;
  /** Like `tepui master --fair-share-protection`. With 0, fair share ignores time limits and lost work. Default: 7 days. */
  readonly fairShareProtectionMs?: number;
  /** Quotas and weights by role name, such as `{ web: { guarantees: { cpus: 4 } } }`. Default: none. */
  readonly roles?: Readonly<Record<string, RoleSpec>>;
  /** Namespaces by name, such as `{ shop: { limits: { cpus: 8 } } }`. Default: none. */
  readonly namespaces?: Readonly<Record<string, NamespaceSpec>>;
  /** Pools that grow and shrink with demand, by name, such as `{ batch: { machine: "cpus:8;mem:32G", max: 5 } }`. Default: none. */
  readonly pools?: Readonly<Record<string, PoolSpec>>;
  /** The named networks to create, such as `["shop/backend"]`. Default: none. */
  readonly networks?: readonly string[];
  /** The values of secrets by name, such as `{ "shop/db-password": "test" }`. Default: none. */
  readonly secrets?: Readonly<Record<string, string>>;
  /** Whether the cluster is configured for volumes with `driver: rbd`. Default: false, or as recorded in a fork. */
  readonly ceph?: boolean;
  /** Runs the test with each seed from 1 to this number, and stops at the first failure. Default: one run, with `seed`. */
  readonly seeds?: number;
  /** Runs seeds from 1 on until this much real time has passed, up to `seeds`. Default: no time limit. */
  readonly searchFor?: Duration;
  /** Also injects the faults that are given by name just before or after a `Moment`. Default: true. */
  readonly aimFaults?: boolean;
  /** The same seed reproduces the same run. Default: a random seed, which is reported on failure. */
  readonly seed?: string | number;
  /**
   * Defines how each task behaves; commands are never executed. If this is omitted or returns undefined, simple
   * commands such as `sleep 30; exit 1` are interpreted, and any other command runs until it is killed or, in a job,
   * succeeds after one minute.
   */
  readonly tasks?: (task: StartingTask) => TaskBehavior | undefined;
  /**
   * Real time to spend rerunning a failed test to find a minimal list of faults. 0 disables shrinking. Default: 3
   * seconds, which fits within the 5-second timeout of common test runners; with many seeds, 20 seconds.
   */
  readonly shrinkFor?: Duration;
  /** Directory that receives the master's log if the test fails. Default: a new temporary directory. */
  readonly logDir?: string;
  /** Does not print the findings of a simulation that passes. The result still has them. Default: false. */
  readonly quiet?: boolean;
  /** Aborts the simulation. Pass the test runner's signal to stop when the test times out. */
  readonly signal?: AbortSignal;
}

/** The result of a simulation that passed. */
export interface SimulationReport extends SimulationFindings {
  /** The seed that reproduces the run. */
  readonly seed: string;
  /** Hash of the run's trace. Identical runs have the same hash. */
  readonly hash: string;
  /** Virtual time that the test took, in milliseconds. */
  readonly virtualMs: number;
  /** With `from`: what was replayed, and where the log's knowledge ends. */
  readonly fork?: ForkReport;
}

/** The settings of `tepui pool create`. */
export interface PoolSpec extends Omit<PoolRequest, "name" | "machine" | "max"> {
  /** What each machine offers, such as `"cpus:8;mem:32G"`. */
  readonly machine: string;
  readonly max: number;
  /** From the creation of a machine to the start of its agent. Default: 90 seconds. */
  readonly bootsAfter?: Duration;
}

/** Describes a group of identical agents. */
export interface AgentSpec {
  /** Number of agents in the group. Default: 1. */
  readonly count?: number;
  /** CPUs per agent. Default: 4. */
  readonly cpus?: number;
  /** Memory per agent, in MB. Default: 8192. */
  readonly mem?: number;
  /** Disk space per agent, in MB. Default: 100000. */
  readonly disk?: number;
  /** GPUs per agent. Default: 0. */
  readonly gpus?: number;
  /** The port range to offer, inclusive. Default: 31000 to 32000. */
  readonly ports?: readonly [first: number, last: number];
  /** Text attributes, such as `{ rack: "r1" }`. Offer constraints can match on them. */
  readonly attributes?: Readonly<Record<string, string>>;
  /** Region of the fault domain. An agent with neither `region` nor `zone` has no fault domain. The masters are in the first region. */
  readonly region?: string;
  /** Zone of the fault domain. */
  readonly zone?: string;
  /** Multiplier for the agent's task launch time and disk sync latency. Default: 1. */
  readonly slowness?: number;
  /** The percentage of `tepui agent --oversubscription`. The agent measures the `usage` of its tasks. Default: 0. */
  readonly oversubscription?: number;
}

/** The quota and weight of a role. */
export interface RoleSpec {
  /** Guaranteed amounts by resource name, with `mem` and `disk` in MB. Default: none. */
  readonly guarantees?: Readonly<Record<string, number>>;
  /** Maximum amounts by resource name. Default: none. */
  readonly limits?: Readonly<Record<string, number>>;
  /** The role's weight in fair sharing. Default: 1. */
  readonly weight?: number;
}

/** A task that is about to start, as passed to the `tasks` option. */
export interface StartingTask {
  /** Task id. */
  readonly id: string;
  /** Framework id. */
  readonly framework: string;
  /** Hostname of the agent. */
  readonly agent: string;
  /** The shell command, or the arguments joined with spaces. */
  readonly command: string;
  /** The path of the task's service, such as `/shop/web`. */
  readonly service?: string;
  /** The path of the task's job, such as `/shop/report`. */
  readonly job?: string;
  /** The task's image. */
  readonly image?: string;
  /** The zone of the agent. */
  readonly zone?: string;
  /** The task's environment variables. */
  readonly environment: Readonly<Record<string, string>>;
}

/** How a simulated task behaves, as returned by the `tasks` option. */
export interface TaskBehavior {
  /** How long the task runs before it exits. Default: until it is killed; for services and jobs, as without a behavior. */
  readonly runsFor?: Duration;
  /** Exit code after `runsFor`. Default: 0. */
  readonly exitCode?: number;
  /** After `runsFor`, the task is killed for exceeding its memory limit instead of exiting. Default: false. */
  readonly outOfMemory?: boolean;
  /** Time from SIGTERM until the task exits. Default: 0. */
  readonly stopsAfter?: Duration;
  /** Time from the start until the task accepts connections and passes its checks. Default: 0. */
  readonly readyAfter?: Duration;
  /** Whether the task passes its checks once it is ready. A function is called for each check. Default: true. */
  readonly healthy?: boolean | (() => boolean);
  /** Time from the start until the task hangs: it keeps running, but fails its checks. Default: never. */
  readonly unhealthyAfter?: Duration;
  /**
   * The CPUs and the memory in MB that the task uses. The task is killed if it exceeds the memory limit of its container, pod,
   * namespace or agent. A function is called about once per second. Default: unknown, so the task is neither killed nor autoscaled.
   */
  readonly usage?: TaskUsage | (() => TaskUsage);
}

/** The resources that a simulated task uses. */
export interface TaskUsage {
  /** Used CPUs. Default: 0. */
  readonly cpus?: number;
  /** Used memory, in MB. Default: 0. */
  readonly mem?: number;
}

/** The faults that a simulation can inject. */
export type FaultName =
  /** The leading master is killed and later restarted. */
  | "leader dies"
  /** A master is killed and later restarted. */
  | "master dies"
  /** A minority of the masters, with some agents and schedulers, is partitioned from the rest. */
  | "partition"
  /** An agent's machine loses power, which kills its tasks, and later reboots. */
  | "agent lost"
  /** An agent process is killed and later restarted. Its tasks keep running. */
  | "agent restarts"
  /** All agents of a zone lose power and later reboot. `on` names the zone. */
  | "zone lost"
  /** An agent's named volumes are moved, and the agent is drained and later reactivated. Without `for`, the test fails if its services cannot move. */
  | "agent drained"
  /** An agent's machine gets 50 seconds of notice, as with `tepui leave`, and stays off until the fault ends. */
  | "agent leaves"
  /** One of an agent's GPUs fails and later works again. A task that has it keeps running. */
  | "gpu lost"
  /** The active services process, which runs the services and the jobs, is killed and later restarted. */
  | "services process dies"
  /** Each operation on a master's disk takes 20 to 400 ms. */
  | "slow disk"
  /** A master or agent process is paused, as by SIGSTOP, and later resumed. */
  | "process pause"
  /** The wall clock of a master or agent jumps by up to a day, and later jumps back. */
  | "clock jump"
  /** A connection is reset. Messages in flight may be lost. */
  | "connection reset"
  /** A scheduler is partitioned from the cluster. */
  | "scheduler partition"
  /** A scheduler that was started with `cluster.start` is killed and later restarted. */
  | "scheduler dies";

/**
 * An event at which a fault can be aimed. Before a call, the leader has not yet read it. After it, the leader has committed
 * it, but has not yet responded. Before an election, a master has become a candidate. After it, the winner starts to serve.
 */
export type Moment = "launch" | "kill" | "store write" | "acknowledgement" | "election";

/** A fault with an explicit start time, duration or target. The seed determines the omitted fields. */
export interface FaultSpec {
  /** The fault to inject. */
  readonly fault: FaultName;
  /** Start time, relative to the call of `run` or `until`. */
  readonly at?: Duration;
  /** The fault starts just before this moment, and by default affects a machine that takes part in it. */
  readonly before?: Moment;
  /** The same, just after the moment. */
  readonly after?: Moment;
  /** Which occurrence of the moment, counted from `at` or from the start of the run. Default: 1. */
  readonly nth?: number;
  /** How long the fault lasts. */
  readonly for?: Duration;
  /** The target machines or zones, separated by spaces or commas: `"a7"`, `"m1 a3"`. */
  readonly on?: string;
}

/** A fault to inject, given by name or in detail. */
export type Fault = FaultName | FaultSpec;

/** Connects a scheduler to the simulated cluster. Spread it into the SDK's `FrameworkOptions` or `StoreOptions`. */
export interface SimulatedConnection {
  /** `host:port` of each master. */
  readonly masters: readonly string[];
  /** The simulated clock, random source, transport and files that the SDK uses instead of the real ones. */
  readonly platform: Platform;
}

/** Options of `cluster.run`. */
export interface RunOptions {
  /** Faults to inject. A fault without `at` starts one or more times, at random, in the first two thirds of the run. */
  readonly faults?: readonly Fault[];
}

/** Options of `cluster.until`. */
export interface UntilOptions extends RunOptions {
  /** Timeout, in virtual time. Default: 10 minutes. Faults are spread over this time, so keep it close to the real duration. */
  readonly within?: Duration;
}

/** The simulated cluster that a test receives. Masters are named m1, m2, … and agents a1, a2, …, or as recorded. */
export interface Cluster {
  /** The seed that reproduces this run. */
  readonly seed: string;

  /**
   * Releases a file of services and jobs, like `tepui apply`, and advances virtual time until the
   * release has finished or paused with canaries. If the services processes are not running yet, it starts them, and restarts the masters and the
   * agents with the settings of `tepui setup`.
   * A Compose or stack file is deployed like `docker stack deploy`. That needs the docker CLI, but no daemon.
   * @param file a path, a file URL, or the definition itself
   * @throws Error if the file is invalid or refused, or with the reason if the deployment fails, is rolled back or does not complete in time
   */
  apply(file: string | URL | object, options?: ApplyOptions): Promise<ApplyResult>;

  /** Returns the releases of an application such as `/shop`, newest first, or none if it does not exist. */
  releases(application: string): Promise<readonly Release[]>;

  /** Like `tepui app rollback`. @param to the number of a release; by default the last good one */
  rollbackApplication(application: string, to?: number): Promise<void>;

  /** Like `tepui app rm`. With `volumes`, it also deletes the application's volumes. */
  removeApplication(application: string, options?: { readonly volumes?: boolean }): Promise<void>;

  /** Promotes a service's canaries, and waits for the deployment. @throws Error if it has none, or they are not healthy */
  promote(name: string): Promise<void>;

  /** Rolls back a service's canaries, like `tepui service rollback`, and waits for that. @throws Error if it has none */
  rollback(name: string): Promise<void>;

  /**
   * Sets a secret, like `tepui secret set`. Services and jobs keep their pinned value, unless `restart` rolls it out.
   * @throws Error if a restarted service does not serve in time
   */
  setSecret(name: string, value: string, options?: { readonly restart?: boolean }): Promise<void>;

  /** Starts a run of a job, without waiting for it. Returns the run's id. */
  startJob(name: string, parameters?: JobParameters): Promise<string>;

  /**
   * Fails the test as soon as `condition` returns false or throws. The condition is checked now, every 100 ms, and whenever a
   * task stops.
   * @returns a function that ends the checks
   */
  always(condition: () => unknown): () => void;

  /**
   * Fails the test at its end unless the condition was true in at least one seed. A function is checked as often as those of `always`.
   * @param situation names the condition in the error
   */
  sometimes(situation: string, condition: boolean | (() => boolean)): void;

  /** Returns a service by its path, such as `shop/web`. @throws Error if there is no such service */
  service(path: string): ServiceView;

  /** Returns a job by its path or id. @throws Error if there is no such job */
  job(name: string): JobView;
  /** The size, the machine hours and the machines of a pool, as `tepui pool show --json` prints them. */
  pool(name: string): PoolInfo;

  /** Returns the waiting work that matches every field of the filter, in the order of `tepui queue`. */
  queue(filter?: Partial<QueueView>): readonly QueueView[];

  /** Returns the named volumes that match every field of the filter. */
  volumes(filter?: Partial<VolumeView>): readonly VolumeView[];

  /** Returns the diagnosis that `tepui why` prints for a service, a job or a group. @throws Error for any other name */
  why(name: string): string;

  /** Returns the connection options for a scheduler that runs in the test's own process. */
  connection(): SimulatedConnection;

  /**
   * Runs a scheduler in its own simulated process. The fault `"scheduler dies"` kills that process and later calls
   * `start` again. The SDK's `idFile` survives the restart. Resolves when the first call of `start` has finished.
   * @param options `name` is the scheduler's hostname, by which faults can target it. Default: `scheduler`.
   * @throws Error if the name is already in use
   */
  start(
    start: (connection: SimulatedConnection) => unknown,
    options?: { readonly name?: string },
  ): Promise<void>;

  /**
   * Advances virtual time by `duration`.
   * @throws Error if the duration or a fault is invalid
   */
  run(duration: Duration, options?: RunOptions): Promise<void>;

  /**
   * Advances virtual time until `condition` returns true. The condition is checked every 100 ms.
   * @throws Error if the condition is not met before the timeout
   */
  until(condition: () => boolean, options?: UntilOptions): Promise<void>;

  /** Returns the virtual time since the test started, in milliseconds. */
  now(): number;

  /** Returns the tasks known to the masters, including completed ones. Example filter: `{ state: "TASK_RUNNING" }`. */
  tasks(filter?: Partial<TaskView>): readonly TaskView[];

  /** Returns the task containers that are actually running on the agents, whether or not the masters know of them. */
  containers(filter?: Partial<ContainerView>): readonly ContainerView[];

  /** Returns the agents known to the masters that match every field of the filter. */
  agents(filter?: Partial<AgentView>): readonly AgentView[];

  /** Returns the frameworks, including completed ones, that match every field of the filter. */
  frameworks(filter?: Partial<FrameworkView>): readonly FrameworkView[];

  /** Returns the outstanding offers that match every field of the filter. */
  offers(filter?: Partial<OfferView>): readonly OfferView[];

  /** Returns the events in the masters' log, oldest first, as one line of text each. */
  events(): Promise<readonly string[]>;

  /** Returns the name of the leading master, such as `m2`, or undefined if there is no leader. */
  leader(): string | undefined;

  /** Returns the cluster state in the format of Mesos' `GET_STATE` response. */
  state(): MasterResponseGetState;
}

/** A task, as returned by `cluster.tasks`. */
export interface TaskView {
  /** Task id. */
  readonly id: string;
  /** Task name. */
  readonly name: string;
  /** The latest state known to the masters. */
  readonly state: TaskState;
  /** Framework name. */
  readonly framework: string;
  /** Hostname of the agent, or its id if the agent has been removed. */
  readonly agent: string;
  /** Allocated CPUs. */
  readonly cpus: number;
  /** Allocated memory, in MB. */
  readonly mem: number;
}

/** An agent, as returned by `cluster.agents`. */
export interface AgentView {
  /** Hostname, such as `a1`. */
  readonly name: string;
  /** Agent id. */
  readonly id: string;
  /** The state of the agent's connection to the leading master. */
  readonly state: "connected" | "disconnected" | "unreachable";
  /** Total CPUs. */
  readonly cpus: number;
  /** Total memory, in MB. */
  readonly mem: number;
}

/** A framework, as returned by `cluster.frameworks`. */
export interface FrameworkView {
  /** Framework id. */
  readonly id: string;
  /** Framework name. */
  readonly name: string;
  /** Whether the scheduler is connected. `completed` means that the framework was removed. */
  readonly state: "connected" | "disconnected" | "completed";
}

/** An outstanding offer, as returned by `cluster.offers`. */
export interface OfferView {
  /** Offer id. */
  readonly id: string;
  /** Name of the framework that holds the offer. */
  readonly framework: string;
  /** Hostname of the agent. */
  readonly agent: string;
  /** The role to which the resources are allocated. */
  readonly role: string;
  /** Offered CPUs. */
  readonly cpus: number;
  /** Offered memory, in MB. */
  readonly mem: number;
}

/** A running task container, as returned by `cluster.containers`. */
export interface ContainerView {
  /** Task id. */
  readonly task: string;
  /** Framework id. */
  readonly framework: string;
  /** Hostname of the agent. */
  readonly agent: string;
}
