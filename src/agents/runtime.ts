// What starts containers and watches them: the one interface behind which containerd and plain processes stand.
// A runtime keeps what it needs in its own place so that containers outlive the agent process; which task a container
// belongs to, and what its end means, is the supervisor's business.
import type { Readable, Writable } from "node:stream";
import type { ResourceStatistics } from "../contract/types.ts";
import type { ContainerId } from "../kernel/ids.ts";
import type { JoinedNetwork, NetworkWishes } from "./networks/types.ts";
import type { LinuxWishes, Mount } from "./wishes/types.ts";

export type RuntimeName = "containerd" | "process";

export interface Runtime {
  readonly name: RuntimeName;
  /** Checks that the runtime can be used here and connects to it. Rejects with a RuntimeFailure that says what to do. */
  start(handler: (exit: ContainerExit) => void): Promise<void>;
  /**
   * Starts a container; resolves when its command runs. Rejects with a RuntimeFailure (missing image, unknown user, no
   * such program); then nothing of it is left. A container that exits at once resolves first and reports its exit after.
   * @param aside in which it waits for others, such as a registry; if left out, it just waits
   */
  launch(spec: ContainerSpec, aside?: Aside): Promise<ContainerStarted>;
  /**
   * Prepares what the containers of a pod share, in which no process runs itself. Rejects with a RuntimeFailure that says what is
   * not there. Missing in a runtime that leaves this to another.
   */
  preparePod?(spec: ContainerSpec): Promise<void>;
  /**
   * Takes over a container that an earlier agent process started: from now on its exit is reported to the handler,
   * also if it ended meanwhile (with its real exit code). Resolves to "gone" if nothing of it has run, or if the runtime
   * has no trace of it; then none is left. One that ran inside another is ended, for whoever held its streams is gone.
   */
  recover(id: ContainerId, inside?: ContainerId): Promise<ContainerStarted | "gone">;
  /**
   * Shows volumes in a container that runs; again where they are seen already. Rejects with a RuntimeFailure that says
   * why not. Missing in a runtime that cannot do so.
   */
  attach?(spec: ContainerSpec, volumes: readonly VolumeMount[]): Promise<void>;
  /**
   * A running container sees the GPUs that its spec names now, and no others. Rejects with a RuntimeFailure that says why not.
   * Missing in a runtime that has none.
   * @param pid of its first process
   */
  showGpus?(spec: ContainerSpec, pid: number): Promise<void>;
  /**
   * Whether a container runs, without taking it over or changing anything: for an agent that may be unable to go on with
   * it. `elsewhere`: its process lives, and this runtime cannot reach it, since another one started it.
   * @param pid by which it was known; 0 if it was not
   */
  look(id: ContainerId, pid: number): Promise<ContainerSight>;
  /**
   * The streams of a container that was launched with `io` in this process of the agent; undefined if there are none. Whoever
   * asks reads and writes them: there is one holder.
   */
  streams?(id: ContainerId): ContainerStreams | undefined;
  /**
   * For somebody who types into the terminal of a container that was launched with one (`terminal`), by whatever process of
   * the agent; undefined if it has none, or has ended. Missing in a runtime without terminals.
   * @param pid of its first process
   */
  keyboard?(id: ContainerId, pid: number): ContainerKeyboard | undefined;
  /**
   * What a container uses of the machine, measured now; null if it has ended or nothing can be told. Missing in a runtime
   * that cannot tell.
   * @param pid of one of its processes
   */
  statistics?(id: ContainerId, pid: number): Promise<ResourceStatistics | null>;
  /**
   * Gives a running container other limits of CPU and memory. Missing in a runtime that cannot.
   * @param pid of one of its processes; 0 for a pod
   */
  resize?(id: ContainerId, pid: number, limits: ContainerLimits): Promise<void>;
  /** Sends the signal to every process of the container. No error if it has ended. */
  signal(id: ContainerId, signal: "SIGTERM" | "SIGKILL"): Promise<void>;
  /**
   * What a running container takes of the disk, in bytes: its sandbox, and what it has changed in its image; no volumes. Missing
   * in a runtime that cannot tell.
   */
  diskUsage?(spec: ContainerSpec): Promise<number>;
  /** Removes what is left of an ended container (snapshot, cgroup, bookkeeping; not its sandbox). Idempotent. */
  remove(id: ContainerId): Promise<void>;
  /** Removes images that nothing uses. Missing where there are none. @param excluded stay @returns the names of what went */
  pruneImages?(excluded: readonly string[]): Promise<readonly string[]>;
  /** Every container this agent's runtime knows, to find orphans. */
  list(): Promise<readonly ContainerId[]>;
  /** Lets go of connections and watchers; containers go on. */
  stop(): Promise<void>;
}

export interface ContainerStreams {
  readonly stdin: Writable;
  readonly stdout: Readable;
  /** Null with a terminal, which has one output. */
  readonly stderr: Readable | null;
  /** Of its terminal; nothing without one. */
  resize(size: TerminalSize): Promise<void>;
}

export interface ContainerKeyboard {
  /** Its end is nothing to the container. */
  readonly keys: Writable;
  resize(size: TerminalSize): Promise<void>;
}

export interface TerminalSize {
  readonly rows: number;
  readonly columns: number;
}

/** Runs work that takes long and little of this machine, so that other launches need not wait for it. */
export type Aside = <T>(work: () => Promise<T>) => Promise<T>;

export interface ContainerSpec {
  readonly id: ContainerId;
  /** The program and its arguments; argv[0] is looked up in PATH. The supervisor turns shell commands into `/bin/sh -c`. */
  readonly argv: readonly string[];
  /**
   * The image begins the command with its entry point, and `argv` has only the arguments; with none it goes on with its own.
   * Where it has no entry point the arguments are the command ("entrypoint"), or follow the first word of its own
   * ("program").
   */
  readonly imageCommand?: "entrypoint" | "program";
  /** Working directory in a container with an image; if left out, that of the image, or the sandbox where it has none. */
  readonly workingFolder?: string;
  /** The whole environment of the command. */
  readonly environment: Readonly<Record<string, string>>;
  /** Names in `environment` that the command has not set itself: what an image says of them counts. None if left out. */
  readonly agentVariables?: readonly string[];
  /** User name to run as; the agent's own user when absent. */
  readonly user?: string;
  /** Absolute host path of the sandbox: working directory, and where the files `stdout` and `stderr` are appended to. */
  readonly sandbox: string;
  /** Where the sandbox appears inside a container with an image. */
  readonly sandboxMount: string;
  /** An image reference, or the host path of an OCI archive (`/…/image.tar`). */
  readonly image?: string;
  /** Text of a Docker configuration with the logins for pulling it; the agent's own if left out. */
  readonly imageLogins?: string;
  /** The image is pulled though containerd has one of that name. */
  readonly pullAlways?: boolean;
  /** Persistent volumes that it is to see; none if left out. */
  readonly volumes?: readonly VolumeMount[];
  /** The machine's own network if left out. */
  readonly network?: NetworkWishes;
  /** What came of these wishes, for the runtime. */
  readonly joined?: JoinedNetwork;
  /** On the host's network: the file to mount in place of the host's resolv.conf. Set at launch, like `joined`. */
  readonly resolvConf?: string;
  /** What else it is to see. */
  readonly mounts?: readonly Mount[];
  readonly linux?: LinuxWishes;
  /** How many GPUs it is to have, and which it got, by the names that files of the Container Device Interface give them. */
  readonly gpus?: {
    readonly wished: number;
    readonly devices: readonly string[];
    /** Those that it may get while it runs. */
    readonly possible?: readonly string[];
  };
  readonly limits: ContainerLimits;
  /** The pod with whose containers it is bounded together. */
  readonly group?: ContainerId;
  /**
   * It runs in this running container: in its root, namespaces and limits. `environment` holds that one's as well, named in
   * `agentVariables`.
   */
  readonly inside?: ContainerId;
  /** It has a terminal, which first is of this size; all that it shows is appended to the sandbox' `stdout`. */
  readonly terminal?: TerminalSize;
  /** The agent holds its streams, instead of the files of the sandbox. */
  readonly io?: { readonly terminal: TerminalSize | null };
}

export interface VolumeMount {
  /** Absolute host path of a directory. */
  readonly source: string;
  /** It is the mount point of a disk of its own. */
  readonly mounted: boolean;
  /**
   * Below the sandbox, or absolute in the root of an image. Has no empty, `.` or `..` parts. A process runtime puts a
   * link there.
   */
  readonly target: string;
  /** A runtime that only links cannot hold a task to it. */
  readonly readOnly: boolean;
  /** It is given to the user of the container, unless that is root. */
  readonly owned: boolean;
}

export interface ContainerLimits {
  /** Thousandths of a CPU, as share; and as hard limit when `cpuHard`. 0 = none. */
  readonly cpuMillis: number;
  readonly cpuHard: boolean;
  /** The hard limit, where it is another number than the share. */
  readonly cpuQuotaMillis?: number;
  /** Bytes; 0 = no limit. */
  readonly memoryBytes: number;
  /** What it is pressed back to when the machine is short of memory; where left out, nothing says. */
  readonly softMemoryBytes?: number;
  /** Processes and threads at one time; 0 = no limit, CONTAINER_PIDS_MAX where left out. */
  readonly pids?: number;
}

export interface ContainerStarted {
  readonly id: ContainerId;
  /** Process id on the host of the container's first process. */
  readonly pid: number;
}

export type ContainerSight = "running" | "elsewhere" | "ended";

export interface ContainerExit {
  readonly id: ContainerId;
  /** Raw status as of wait(2): exit code × 256, or the number of the signal that ended it. */
  readonly waitStatus: number;
  /** The kernel killed a process of it for exceeding the memory limit. */
  readonly outOfMemory: boolean;
  /** Nobody saw how it ended, and the status is a guess: its machine was started anew, or what watched it was killed. */
  readonly isUnseen?: true;
}

export type RuntimeFailureCode =
  | "unavailable"
  | "image-not-found"
  | "unknown-user"
  | "command-not-found"
  | "volume-unavailable"
  | "launch-failed";

/** The expected failures of a runtime; anything else that it throws is a bug. */
export class RuntimeFailure extends Error {
  readonly code: RuntimeFailureCode;

  constructor(code: RuntimeFailureCode, message: string, options?: { cause?: unknown }) {
    super(message, options);
    this.name = "RuntimeFailure";
    this.code = code;
  }
}

/** Of a runtime without `attach`. */
export const CANNOT_ATTACH = "this runtime cannot show further volumes in a container that runs";
