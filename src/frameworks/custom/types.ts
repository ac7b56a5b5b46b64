// The public types of `tepui/framework`: what a user's core receives and returns.
import type { Demand, EndCause, KillCause, TaskRequest, VolumeRequest } from "../sdk/index.ts";

/**
 * The logic of a framework. Its functions must be pure: synchronous, and without I/O, clocks or changes to their
 * arguments. `Spec` and `State` are stored as JSON.
 */
export interface Core<Spec extends WorkloadSpec, State> {
  /** The name of the framework, of its store and of its DNS domain. */
  readonly name: string;
  /** What `tepui why`, the web UI and the audit log call a workload, such as `gang`. */
  readonly kind: string;
  /**
   * Validates the body of a PUT request and fills in defaults.
   * @throws Error to reject the request with HTTP 422 and the error's message
   */
  parse(body: unknown): Spec;
  /**
   * Names the secrets and volumes that the workload's tasks may get. The submitter needs permission for each. Default: none.
   * @throws Error to reject the request, like `parse`
   */
  uses?(spec: Spec): WorkloadUses;
  /**
   * Decides what a workload needs now. It is called after every change of the workload or its tasks, when offers arrive
   * for its demand, and when a new leader starts. If it throws, only this workload stops making progress.
   */
  decide(workload: ManagedWorkload<Spec, State>, context: DecisionContext): Decision<State>;
  /** Validates and migrates the specs that a new leader reads from the store. Default: they are not checked. */
  readonly storedSpec?: StoredForm<Spec>;
  /** The same for the states. */
  readonly storedState?: StoredForm<State>;
}

/**
 * How a core's specs or states are stored. A workload with an invalid one, or with one of a higher version, is quarantined:
 * its tasks keep running, its records stay as they are, and `tepui doctor` lists it.
 */
export interface StoredForm<Value> {
  /** The version to store, from 1 on. Values that were stored without a `StoredForm` have version 1. */
  readonly version: number;
  /**
   * Validates a stored value of this or a lower version, and returns it in the current form.
   * @throws Error if it is invalid. The message should name the field.
   */
  read(value: unknown, version: number): Value;
}

/** The result of `Core.uses`. */
export interface WorkloadUses {
  /** The full names of secrets, such as `shop/token`. */
  readonly secrets?: readonly string[];
  /** The names of volumes. As for a service, `data` of `/shop/train` is the volume `shop/data`. */
  readonly volumes?: readonly string[];
}

/** The part of a spec that the runtime reads. */
export interface WorkloadSpec {
  /** The Unix user of the workload's tasks. The submitter needs the permission `run_tasks` for it. Default: `root`. */
  readonly user?: string | undefined;
}

/** One thing that a user has asked the framework to run. */
export interface ManagedWorkload<Spec, State> {
  /** Such as `/shop/train`. If the first segment names a namespace, the tasks run in it. */
  readonly path: string;
  /** The result of `Core.parse`. */
  readonly spec: Spec;
  /** Starts at 1, and increases when a request changes the spec. */
  readonly version: number;
  /** The last state that `Core.decide` has returned. */
  readonly state?: State;
  /** The latest task at each index, including ended ones, in the order of the indexes. */
  readonly tasks: readonly Task[];
  /** The message of the exception, if the last decision failed. */
  readonly error?: string;
}

/** A task of a workload. */
export interface Task {
  /** The Mesos task id. */
  readonly id: string;
  /** The index at which it was launched. */
  readonly index: number;
  /** The version of the workload when it was launched. */
  readonly version: number;
  /** Where the task is in its lifecycle. */
  readonly phase: TaskPhase;
  /** The address of its agent. */
  readonly host: string;
  /** Its ports on that address. */
  readonly ports: readonly number[];
  /** The message of its latest status update. */
  readonly message?: string;
  /** Once it has ended: why, if its last status update has a code. */
  readonly cause?: EndCause;
  /** Why it was killed, if it was. */
  readonly killCause?: KillCause;
  /** Once its command has exited: the exit code, as a shell reports it. */
  readonly exitCode?: number;
  /** Once its command has exited: its highest memory usage, if its agent has measured it. */
  readonly peakMemoryBytes?: number;
}

/** The lifecycle of a task. The last four phases are final. */
export type TaskPhase =
  | "starting"
  | "running"
  /** The core has killed it, and it has not ended yet. */
  | "stopping"
  /** The masters have lost contact with its agent. It may still be running. */
  | "unreachable"
  /** It exited with code 0. */
  | "finished"
  /** It exited with another code, failed its health check, or was invalid. */
  | "failed"
  /** It ended after the core had killed it. */
  | "killed"
  /** The cluster ended it: its launch was dropped or refused at a limit, it was preempted, or its agent was drained or rebooted. */
  | "lost";

/** The second argument of `Core.decide`. */
export interface DecisionContext {
  /** Milliseconds on a clock that ignores steps of the wall clock and continues across leaders. */
  readonly nowMs: number;
  /** The agents that currently offer resources to the workload's role. Usually empty unless it has a demand. */
  readonly agents: readonly OfferedAgent[];
}

/** The offered resources of one agent. */
export interface OfferedAgent {
  /** The agent's hostname. */
  readonly hostname: string;
  /** The agent's attributes, as text. */
  readonly attributes: Readonly<Record<string, string>>;
  /**
   * Sets resources aside for one task, or returns undefined if too few are left or its volumes are on another agent. A
   * slot that the decision does not launch is released.
   */
  take(resources: TaskResources): Slot | undefined;
}

/** The resources of one task. */
export interface TaskResources {
  /** The number of CPUs. */
  readonly cpus: number;
  /** Memory, in MB. */
  readonly mem: number;
  /** The number of GPUs. Default: 0. */
  readonly gpus?: number;
  /** Words of the GPUs' model, such as `a100`. Default: any model. */
  readonly gpuType?: string;
  /** The number of ports. Default: 0. */
  readonly ports?: number;
  /** The volumes to mount, which `Core.uses` must name. The first launch creates a volume on its agent. */
  readonly namedVolumes?: readonly VolumeRequest[];
}

/** Room for one task. Its address is known before the launch, so tasks can be told about each other. */
export interface Slot {
  /** The address of the agent. */
  readonly host: string;
  /** The ports to listen on. A container in a namespace has its own network, and they are published under the same numbers. */
  readonly ports: readonly number[];
}

/** The result of `Core.decide`. The runtime stores it atomically before it launches or kills anything. */
export interface Decision<State> {
  /** The new state, at most 65,536 characters as JSON. Default: unchanged. */
  readonly state?: State;
  /** Tasks to launch. Their index must be unused, or its task must be unreachable or have ended. */
  readonly launch?: readonly Launch[];
  /** Tasks to kill. The runtime repeats the kill until they have ended. */
  readonly kill?: readonly Task[];
  /** The tasks that wait for resources. The runtime requests offers, and the masters queue the tasks. */
  readonly demand?: WaitingTasks;
  /** How many `longRunning` tasks have ended or are being killed, and will be replaced. Their resources stay held. Default: 0. */
  readonly replacing?: number;
  /** False keeps the running tasks out of the workload's DNS records. Default: true. */
  readonly isReady?: boolean;
  /** Decide again at this value of `nowMs`, at the latest. */
  readonly wakeAtMs?: number;
}

/** The tasks of a workload that wait. The other fields are those of the SDK's `Demand`. */
export interface WaitingTasks
  extends TaskResources,
    Pick<Demand, "gang" | "colocateBy" | "timeLimitSeconds" | "backfill"> {
  /** The number of tasks. */
  readonly count: number;
}

/** A task to launch. The other fields are those of the SDK's `TaskRequest`. */
export interface Launch
  extends Pick<
    TaskRequest,
    "command" | "image" | "environment" | "healthCheck" | "killGraceSeconds" | "timeLimitSeconds" | "batch"
  > {
  /** The task's position in the workload, from 0 to 499. */
  readonly index: number;
  /** The workload's tasks with this flag are preempted together. Default: false. */
  readonly gang?: boolean;
  /** When the task ends, the masters hold its resources and its quota. See `Decision.replacing`. Default: false. */
  readonly longRunning?: boolean;
  /** A slot that was taken during this decision. */
  readonly slot: Slot;
  /** Environment variables whose values are secrets, such as `{ TOKEN: "shop/token" }`. `Core.uses` must name them. */
  readonly secrets?: Readonly<Record<string, string>>;
}
