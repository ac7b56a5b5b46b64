// The machines and event loop of one simulated cluster. Masters and agents run production code. A process that exits is
// restarted, as systemd would do.

import { asId, type ContainerId } from "../kernel/ids.ts";
import { seededRandom } from "../kernel/random.ts";
import type { ClusterState } from "../state/model.ts";
import type { Hardware } from "./agent-specs.ts";
import { BuiltIns } from "./built-ins/built-ins.ts";
import { Moments } from "./faults/moments.ts";
import { type Fork, startFork } from "./fork/fork.ts";
import type { ForkReport } from "./fork/types.ts";
import { createAgentFakes, fakeClusterNetwork } from "./machines/agent-fakes.ts";
import { AgentMachine, type AgentMachineOptions } from "./machines/agent-machine.ts";
import type {
  ClusterEnvironment,
  ClusterOptions,
  Machine,
  MasterListeners,
  SimulatedBackups,
} from "./machines/machine.ts";
import { MASTER_POLICY, MASTER_SETTINGS } from "./machines/master-defaults.ts";
import { MasterMachine, membersOf } from "./machines/master-machine.ts";
import { CLOSED_PORT } from "./machines/ports.ts";
import { Operator } from "./operator.ts";
import type { SimulatedPool } from "./pools/simulated-pool.ts";
import { RealIoTracker } from "./process/real-io.ts";
import { UserProcess } from "./process/user-process.ts";
import { Notes } from "./report/notes.ts";
import { type StackCache, StackLoader } from "./stacks/load.ts";
import { checkBehavior, startingTask, type TaskBehaviorProvider, taskBehavior } from "./task-behavior.ts";
import { TaskProbes } from "./task-probes.ts";
import type { StartingTask } from "./types.ts";
import { agentStubs } from "./virtual/agent-stubs.ts";
import { EventLoop, type Incarnation, type LoopWatcher } from "./virtual/event-loop.ts";
import { SimCeph } from "./virtual/sim-ceph.ts";
import type { Range } from "./virtual/sim-disk.ts";
import { SimNetwork } from "./virtual/sim-network.ts";
import type { CommandBehavior } from "./virtual/sim-runtime.ts";
import { SimTransfers } from "./virtual/sim-transfers.ts";
import { Trace } from "./virtual/trace.ts";

export interface WorldOptions {
  readonly seed: string;
  readonly masters: number;
  readonly agents: readonly Hardware[];
  readonly taskBehavior: TaskBehaviorProvider;
  readonly preemption?: boolean | undefined;
  readonly fairShareProtectionMs?: number | undefined;
  /** Replaces the defaults of the masters. */
  readonly masterConfig?: Partial<Omit<ClusterOptions, "seed" | "masters">>;
  /** The recorded moment at which the cluster starts. */
  readonly fork?: Fork | undefined;
  readonly stackCache?: StackCache | undefined;
  /** Exposes the masters on real ports, for schedulers outside the simulation. */
  readonly listeners?: MasterListeners;
  readonly backups?: SimulatedBackups;
  readonly onPassSkipped?: ClusterEnvironment["onPassSkipped"];
  /** Gets each line of the trace, with its virtual time in microseconds. */
  readonly print?:
    | ((us: number, source: string, message: string, details: () => unknown) => void)
    | undefined;
}

const NETWORK = { latencyUs: { low: 100, high: 1_000 }, sendTimeoutMs: { low: 5_000, high: 15_000 } };
const CLUSTER_NETWORK = { range: "10.64.0.0/12", virtualRange: "10.80.0.0/16" };
/** Disk sync latency. */
const SYNC_MS: Range = { low: 1, high: 10 };
/** Delay before restarting a process that exited by itself. */
const RESTART_MS = 1_000;
const LAUNCH_MS: Range = { low: 10, high: 500 };

export class ClusterWorld {
  readonly loop = new EventLoop();
  readonly moments = new Moments(this.loop);
  readonly trace: Trace;
  readonly network: SimNetwork;
  readonly transfers: SimTransfers;
  readonly ceph: SimCeph;
  readonly masters: readonly MasterMachine[];
  /** Pools add and remove machines. */
  agents: readonly AgentMachine[];
  readonly pools: Map<string, SimulatedPool> = new Map();
  readonly processes = new Map<string, UserProcess>();
  readonly realIo = new RealIoTracker();
  readonly notes = new Notes();
  /** The paths of the jobs that have had a task. */
  readonly startedJobs = new Set<string>();
  readonly stacks: StackLoader;
  readonly probes: TaskProbes;
  readonly operator: Operator;
  readonly builtIns: BuiltIns;
  /** Called after a task's container has been signaled or has ended. */
  onTaskStopping: () => void = () => undefined;
  /** Set once a fork has started. */
  forkReport: (() => ForkReport) | undefined;
  readonly #options: WorldOptions;
  readonly #environment: ClusterEnvironment;
  #agentCount = 0;
  /** The process in which the user's functions describe the behavior of tasks. */
  readonly #behaviors: UserProcess;
  #state: ClusterState | undefined;
  readonly #files = new Map<string, string>();
  /** Slowdown factor by agent. */
  readonly #slowness = new Map<Machine, number>();
  /** Called with uncaught errors. */
  readonly #failed: (error: unknown) => void;

  constructor(options: WorldOptions, failed: (error: unknown) => void) {
    const { seed, masters, agents, listeners, backups, print } = options;
    this.trace = new Trace(print === undefined ? null : (...line) => print(this.loop.now, ...line));
    const { loop, trace } = this;
    this.#options = options;
    this.#failed = failed;
    this.stacks = new StackLoader(options.stackCache);
    this.#state = options.fork?.recording.state;
    if (this.#state !== undefined) loop.epochMs = this.#state.wall;
    const random = seededRandom(`${seed} network`);
    this.network = new SimNetwork({ loop, trace, random, options: NETWORK });
    this.transfers = new SimTransfers(loop, seededRandom(`${seed} transfers`));
    this.ceph = new SimCeph(loop, seededRandom(`${seed} Ceph`));
    this.probes = new TaskProbes(loop, this.network);
    this.operator = new Operator({
      masters: membersOf({ masters }).map(({ apiAddress }) => apiAddress),
      platform: this.#newProcess("(operator)").platform,
    });
    this.#behaviors = this.#newProcess("(tasks)");
    let current = clusterOptions(options, false);
    const environment: ClusterEnvironment = {
      loop,
      trace,
      network: this.network,
      moments: this.moments,
      get options() {
        return current;
      },
      ...(listeners === undefined ? {} : { listeners }),
      ...(backups === undefined ? {} : { backups }),
      onPassSkipped: options.onPassSkipped,
      // The state of the last master that dies must remain readable.
      onTerminating: (machine) => void (machine === this.leader() && this.state()),
      onUnexpectedExit: (machine, reason) => this.#restart(machine, reason),
    };
    this.masters = Array.from({ length: masters }, (_, i) => new MasterMachine(`m${i + 1}`, environment));
    this.#environment = environment;
    this.agents = agents.map((hardware) => this.#newAgent(hardware));
    const onStart = (): void => {
      if (options.fork !== undefined) return;
      current = clusterOptions(options, true);
      this.#reconfigureForServices();
    };
    this.builtIns = new BuiltIns({
      environment,
      operator: this.operator,
      probes: this.probes,
      state: () => this.state(),
      onStart,
    });
  }

  get fork(): Fork | undefined {
    return this.#options.fork;
  }

  /** `host:port` of each master. */
  get masterAddresses(): readonly string[] {
    return this.operator.connection.masters;
  }

  start(): void {
    const { fork } = this.#options;
    if (fork === undefined) for (const machine of [...this.masters, ...this.agents]) machine.start();
    else this.forkReport = startFork(fork, this, this.#newProcess("(recorded)").platform);
  }

  addAgent(hardware: Hardware): AgentMachine {
    const clusterNetwork = fakeClusterNetwork(this.#agentCount);
    const machine = this.#newAgent({ ...hardware, clusterNetwork });
    this.agents = [...this.agents, machine];
    machine.start();
    return machine;
  }

  /** No fault that ends starts the machine again. */
  removeAgent(machine: AgentMachine): void {
    machine.outages = Number.POSITIVE_INFINITY;
    machine.losePower();
    this.agents = this.agents.filter((each) => each !== machine);
    this.#slowness.delete(machine);
  }

  #newAgent(hardware: Hardware): AgentMachine {
    const number = this.#agentCount++;
    const name = hardware.name ?? `a${number + 1}`;
    const options = this.#agentOptions(name, number, hardware, () => machine);
    const machine: AgentMachine = new AgentMachine(name, this.#environment, options);
    this.#slowness.set(machine, hardware.slowness);
    machine.disk.setFaults({ syncLatencyMs: this.diskLatency(machine) });
    machine.volumes.clearFailures();
    return machine;
  }

  /** A process restarted under the same name finds its earlier files. */
  startProcess(name: string): UserProcess {
    const process = this.#newProcess(name);
    this.network.poweredOn(name);
    this.processes.set(name, process);
    return process;
  }

  /** Undefined if there is no leader. */
  leader(): MasterMachine | undefined {
    return this.masters.find(({ master }) => master?.status().ready === true);
  }

  /** Returns the leader or, without one, the master with the highest applied index. */
  mostUpToDate(): MasterMachine {
    const applied = ({ master }: MasterMachine): number => master?.status().appliedIndex ?? -1;
    return this.leader() ?? (this.masters.toSorted((a, b) => applied(b) - applied(a))[0] as MasterMachine);
  }

  /** The leader's state or, without a leader, the latest state that a master has had. */
  state(): ClusterState {
    const { master } = this.mostUpToDate();
    const isNewer =
      master !== null &&
      (master.status().ready || master.state().eventCount >= (this.#state?.eventCount ?? 0));
    if (isNewer) this.#state = master.state();
    if (this.#state === undefined) throw new Error("no master is running");
    return this.#state;
  }

  /** Whether there is a leader, and all agents that are up are connected to it. */
  isReady(): boolean {
    const agents = this.leader()?.master?.state().agents.values();
    if (agents === undefined) return false;
    const connected = [...agents].filter(({ connection }) => connection.kind === "connected");
    return connected.length >= this.agents.filter(({ isUp }) => isUp).length;
  }

  diskLatency(machine: Machine): Range {
    return times(SYNC_MS, this.#slowness.get(machine) ?? 1);
  }

  /** Runs events until the given time, until the loop is stopped, or until the queue is empty. */
  run(untilUs: number): Promise<void> {
    return this.loop.run(untilUs, this.#watcher());
  }

  #watcher(): LoopWatcher {
    const { trace, realIo, processes } = this;
    return {
      before: ({ at, life }) => trace.event(at, life.name),
      after: ({ name }) => {
        if (processes.has(name)) realIo.markActive();
      },
      isFrozen: () => realIo.isPending(),
      failed: (error) => this.#failed(error),
    };
  }

  #newProcess(name: string): UserProcess {
    const { loop, network, realIo } = this;
    const random = seededRandom(`${this.#options.seed} process ${name} ${loop.now}`);
    return new UserProcess({ name, loop, network, random, realIo, files: this.#files });
  }

  /**
   * Restarts the running masters and agents with the settings of `tepui setup`. Other clusters do not have them, because the
   * seeds of users' tests must keep producing the same runs.
   */
  #reconfigureForServices(): void {
    for (const [i, { info, setupInfo = info }] of this.#options.agents.entries())
      this.agents[i]?.reconfigure({ info: setupInfo, clusterNetwork: fakeClusterNetwork(i) });
    const running = [...this.masters, ...this.agents].filter(({ isUp }) => isUp);
    for (const machine of running) machine.kill();
    for (const machine of running) machine.start();
  }

  #restart(machine: Machine, reason: string): void {
    this.trace.line(machine.name, `ended: ${reason}`);
    const life: Incarnation = { name: "restart", alive: true };
    this.loop.schedule(RESTART_MS * 1_000, life, () => machine.start());
  }

  #behaviorOf(task: StartingTask): CommandBehavior {
    const { service, job, framework } = task;
    if (job !== undefined) this.startedJobs.add(job);
    const workload = service ?? job ?? this.state().frameworks.get(asId(framework))?.spec.name ?? framework;
    const assume = this.notes.assumeFor(workload);
    const provider = () => this.#options.taskBehavior(task, assume, this.state());
    return taskBehavior(task, provider, (action) => this.#behaviors.enter(action), assume);
  }

  #agentOptions(
    name: string,
    number: number,
    {
      info,
      gpus = [],
      slowness,
      clusterNetwork,
      architecture,
      emulates,
      gpuProblem,
      revocablePercent,
      lacksCeph,
    }: Hardware,
    machine: () => AgentMachine,
  ): AgentMachineOptions {
    const { probes, trace } = this;
    const containerOf = (id: ContainerId) => machine().runtime.containers.get(id);
    return {
      ...createAgentFakes(number),
      probes: {
        ...agentStubs.probes,
        probeContainer: (id, probe) => probes.probeFromAgent(containerOf(id), probe),
      },
      name: "containerd",
      architecture,
      emulates,
      gpuProblem,
      revocablePercent,
      info,
      gpus,
      ...(clusterNetwork && { clusterNetwork }),
      transfers: this.transfers,
      ceph: lacksCeph ? undefined : this.ceph,
      port: CLOSED_PORT,
      observer: {
        started: (container) => {
          trace.line(name, `started ${container.taskId}`);
          probes.add(container);
        },
        signalled: () => this.onTaskStopping(),
        ended: ({ taskId, spec }, cause) => {
          trace.line(name, `ended ${taskId} ${cause}`);
          if (spec.inside === undefined) this.onTaskStopping();
        },
        removed: (container) => probes.remove(container),
      },
      faults: { launchMs: times(LAUNCH_MS, slowness), launchFailure: 0 },
      behavior: (spec) =>
        spec.inside === undefined
          ? this.#behaviorOf(startingTask(machine(), spec, this.state()))
          : checkBehavior(spec, probes.conditionOf(containerOf(spec.inside)) === "healthy"),
    };
  }
}

function times({ low, high }: Range, factor: number): Range {
  return { low: Math.round(low * factor), high: Math.round(high * factor) };
}

/**
 * The default cluster. Raft heartbeats are less frequent than in production because they dominate the simulation's CPU
 * time.
 */
function clusterOptions(
  { seed, masters, agents, preemption, fairShareProtectionMs, fork, masterConfig }: WorldOptions,
  hasServices: boolean,
): ClusterOptions {
  const policy = fork?.recording.state.policy ?? MASTER_POLICY;
  // A leader without a fault domain refuses agents that have one.
  const region = agents.find(({ info }) => info.domain !== undefined)?.info.domain?.fault_domain?.region.name;
  return {
    seed,
    masters,
    clockDriftPpmMax: 100,
    clockOffsetMsMax: 50,
    disk: {
      latencyMs: { low: 0, high: 0 },
      syncLatencyMs: SYNC_MS,
      readErrorProbability: 0,
      writeErrorProbability: 0,
      syncErrorProbability: 0,
      capacityBytes: Number.POSITIVE_INFINITY,
    },
    principal: fork?.principal,
    settings: fork?.settings ?? {
      ...MASTER_SETTINGS,
      ...(hasServices && { network: CLUSTER_NETWORK }),
      ...(region !== undefined && { domain: { region, zone: "masters" } }),
    },
    policy: {
      ...policy,
      preemption: preemption ?? policy.preemption,
      fairShareProtectionMs: fairShareProtectionMs ?? policy.fairShareProtectionMs,
    },
    raft: { tickMs: 100, heartbeatMs: 500, electionMinMs: 1_000, electionMaxMs: 2_000 },
    log: {},
    archive: null,
    // Never compact, so that a failure report has the whole log.
    snapshotIntervalEntries: 1_000_000_000,
    ...masterConfig,
  };
}
