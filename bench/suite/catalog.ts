// The benchmarks that `npm run bench` runs, in order.

export interface Benchmark {
  readonly name: string;
  /** Node's options and the program, unless that is just `bench/NAME/main.ts`. */
  readonly nodeArgs?: readonly string[];
  readonly about: string;
  /** Roughly, with the default options on two cores. */
  readonly seconds: number;
  /** The ids of the tables that the default options report. */
  readonly tables: readonly string[];
  readonly needsRoot?: true;
  /** It starts all of Tepui's processes with `benchCommand`, so it can measure a commit that has no benchmarks. */
  readonly runsOtherSources?: true;
}

/** The arguments with which Node starts the benchmark in a checkout. The last one is the program. */
export function nodeArgsOf({ name, nodeArgs }: Benchmark): readonly string[] {
  return nodeArgs ?? [`bench/${name}/main.ts`];
}

export const BENCHMARKS: readonly Benchmark[] = [
  {
    name: "etcd",
    nodeArgs: ["bench/raft-vs-etcd/main.ts"],
    about: "writes and elections, against etcd",
    seconds: 290,
    tables: ["writes", "failover"],
    runsOtherSources: true,
  },
  {
    name: "failover",
    about: "users' requests when the leader's machine goes silent, against etcd",
    seconds: 720,
    tables: ["failover-store", "failover-workloads"],
    needsRoot: true,
  },
  {
    name: "pipeline",
    about: "task launches, and memory under churn",
    seconds: 100,
    tables: ["events", "memory"],
    runsOtherSources: true,
  },
  {
    name: "services",
    about: "service instances, against Kubernetes",
    seconds: 210,
    tables: ["services", "services-operation"],
    needsRoot: true,
    runsOtherSources: true,
  },
  {
    name: "whatif",
    nodeArgs: ["simulations/whatif/main.ts"],
    about: "tepui whatif on a day of 100 agents",
    seconds: 90,
    tables: ["whatif"],
  },
  {
    name: "scale",
    about: "the whole product with the settings of tepui setup, against the previous release and Kubernetes",
    seconds: 1_500,
    tables: ["scale", "scale-idle", "scale-launches", "scale-totals"],
    needsRoot: true,
  },
  {
    name: "fleet",
    about: "failover with 50,000 agents, without TLS or the cluster network",
    seconds: 270,
    tables: ["fleet-failover", "fleet-steady"],
    runsOtherSources: true,
  },
  {
    name: "nomad",
    about: "idle masters and 300 tasks, against Nomad",
    seconds: 140,
    tables: ["nomad-idle", "nomad-tasks"],
    needsRoot: true,
  },
  {
    name: "arrays",
    about: "an array of short tasks, against Slurm",
    seconds: 210,
    tables: ["arrays"],
    needsRoot: true,
    runsOtherSources: true,
  },
  { name: "startup", about: "the startup of commands and daemons", seconds: 20, tables: ["startup"] },
  {
    name: "commands",
    about: "ordinary commands with 100 and 1,000 objects",
    seconds: 80,
    tables: ["commands"],
  },
  { name: "allocator", about: "allocation cycles, against Mesos", seconds: 40, tables: ["allocator"] },
  {
    name: "victims",
    nodeArgs: ["bench/allocator/preemption.ts"],
    about: "preemption passes",
    seconds: 10,
    tables: ["victims"],
  },
  {
    name: "preemption",
    nodeArgs: ["simulations/preemption/main.ts"],
    about: "preemption in the simulator",
    seconds: 45,
    tables: ["preemption-wait", "preemption-mixed"],
  },
  {
    name: "packing",
    nodeArgs: ["simulations/packing/main.ts"],
    about: "the wait of whole-machine jobs among small services, in the simulator",
    seconds: 30,
    tables: ["packing"],
  },
  {
    name: "queue",
    nodeArgs: ["simulations/queue/main.ts"],
    about: "the queue on a trace that --file names, against EASY backfill",
    seconds: 1,
    tables: [],
  },
  {
    name: "pools",
    nodeArgs: ["simulations/pools/main.ts"],
    about: "the machine hours of a pool on a trace that --file names, against Slurm's idle time",
    seconds: 1,
    tables: [],
  },
  {
    name: "waiting",
    about: "tepui queue with 100,000 waiting tasks",
    seconds: 300,
    tables: ["queue-listing", "queue-turnover"],
  },
  {
    name: "snapshots",
    nodeArgs: ["--max-old-space-size=14000", "bench/state/snapshots.ts"],
    about: "a state with one million tasks",
    seconds: 150,
    tables: ["snapshots"],
  },
  {
    name: "readers",
    about: "commits during large reads",
    seconds: 30,
    tables: ["readers"],
    runsOtherSources: true,
  },
  { name: "ui", about: "the web UI in Chromium", seconds: 220, tables: ["ui", "ui-commits"] },
  { name: "volumes", about: "the move of a volume, against rsync", seconds: 70, tables: ["volumes"] },
  { name: "history", about: "past states", seconds: 25, tables: ["history"] },
  {
    name: "log-forwarding",
    about: "the CPU time of log forwarding",
    seconds: 30,
    tables: ["log-forwarding"],
  },
  {
    name: "agent",
    about: "containers and processes, against ctr",
    seconds: 60,
    tables: ["agent"],
    needsRoot: true,
    runsOtherSources: true,
  },
  {
    name: "network",
    about: "the cluster network, against plain VXLAN",
    seconds: 20,
    tables: ["network"],
    needsRoot: true,
  },
  {
    name: "docker",
    about: "the docker CLI, against dockerd",
    seconds: 95,
    tables: ["docker"],
    needsRoot: true,
  },
  {
    name: "oversubscription",
    about: "a service beside revocable tasks",
    seconds: 90,
    tables: ["oversubscription"],
    needsRoot: true,
  },
  {
    name: "bind-mounts",
    about: "uploads of small files, against rsync",
    seconds: 70,
    tables: ["bind-mounts"],
    needsRoot: true,
  },
  {
    name: "kubernetes",
    about: "Kubernetes on Tepui, against etcd",
    seconds: 150,
    tables: ["kubernetes"],
    needsRoot: true,
  },
  { name: "log", about: "appends and syncs", seconds: 5, tables: ["log"] },
  { name: "state", about: "decide, evolve and the log's codec", seconds: 10, tables: ["state"] },
  { name: "contract", about: "wire formats", seconds: 3, tables: ["contract"] },
];
