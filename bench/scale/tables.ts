// The tables, the targets and the README's figures.
import { assertDefined } from "../../src/kernel/assert.ts";
import { PREVIOUS_VERSION } from "../../test/support/old-version.ts";
import { report } from "../suite/benchmark.ts";
import { cost, type Figure, reference, type Table, type Target } from "../suite/table.ts";
import type { Counts } from "./counts.ts";
import type { Costs } from "./phases.ts";
import type { Figures } from "./scenario.ts";
import { beyondIdle, type Totals, totalsTable, type Usage } from "./totals.ts";
import { CONTAINERS_PER_AGENT, instancesOf, servicesOf } from "./workload.ts";

export type Run = Figures & { readonly isPrevious: boolean };

const PROCESSES = ["leader", "follower", "services", "real agent"];
const LAUNCHING_PHASES = [
  "deployment",
  "steady state",
  "rolling update",
  "update with probes",
  "loss of a zone",
];
/** How much faster than the cluster the cost of a failover may grow. */
const GROWTH_MAX = 1.5;
/** How much more a launch may cost in the largest cluster than in the smallest. */
const COST_GROWTH_MAX = 2;
/** How long the masters of `tepui setup` wait for a lost agent. */
const AGENT_TIMEOUT_SECONDS = 30;
/** From this size on, the leader may take a fifth of the previous release's CPU time. Below it, a half. */
const LARGE_CLUSTER_AGENTS = 2_000;

const phase = ({ costs }: Run, name: string): Costs => assertDefined(costs.get(name), name);
const countsIn = ({ counts }: Run, name: string): Counts => assertDefined(counts.get(name), name);
const sizeOf = ({ agents }: Run) => `${agents.toLocaleString("en")} agents`;
const nameOf = (run: Run) => (run.isPrevious ? `${sizeOf(run)}, release ${PREVIOUS_VERSION}` : sizeOf(run));

function usageOf(run: Run, name: string, process = "leader"): Usage {
  const { seconds, cpuSeconds } = phase(run, name);
  return { seconds, cpuSeconds: cpuSeconds[process] ?? 0 };
}

function shareOfCore(run: Run, name: string, process = "leader"): Figure {
  const { seconds, cpuSeconds } = usageOf(run, name, process);
  return cost((100 * cpuSeconds) / seconds, "%");
}

/** A window that is too short for any launch counts as one. */
function perLaunch(run: Run, name: string, amount: number): number {
  return amount / Math.max(1, countsIn(run, name).launches);
}

/** Without the idle cost, which would make the figure follow the phase's duration. */
function launchMs(run: Run, name: string, process = "leader"): Figure {
  const seconds = beyondIdle(usageOf(run, name, process), usageOf(run, "idle", process));
  return cost(perLaunch(run, name, 1_000 * seconds), "ms");
}

const ROWS = {
  Containers: ({ agents }) => reference(agents * CONTAINERS_PER_AGENT),
  "Deployment, until all instances are healthy": (run) => cost(phase(run, "deployment").seconds, "s"),
  "Deployment, sent to all agents": (run) => cost(phase(run, "deployment").sentBytes / 1e6, "MB"),
  "Deployment, most instances of a service on one agent": ({ spread }) => cost(spread.mostOnOneAgent),
  "Steady state, the leader's share of a core": (run) => shareOfCore(run, "steady state"),
  "Rolling update, instances": ({ update }) => reference(update.instances),
  "Rolling update, duration": ({ update }) => cost(update.secondsEach, "s"),
  "Rolling update, median API call": ({ probes }) => cost(probes.calls.p50, "s"),
  "Rolling update, p99 of API calls": ({ probes }) => cost(probes.calls.p99, "s"),
  "Rolling update, failed API calls": ({ probes }) => cost(probes.failedCalls),
  "Rolling update, median start": ({ probes }) => cost(probes.starts.p50, "s"),
  "Rolling update, p99 of starts": ({ probes }) => cost(probes.starts.p99, "s"),
  "Rolling update, elections": (run) =>
    cost(phase(run, "rolling update").elections + phase(run, "update with probes").elections),
  "One instance ends, network frames per agent": ({ oneEnd }) => cost(oneEnd.networkBytes, "B"),
  "New namespace, network frames per agent": ({ namespace }) => cost(namespace.networkBytes, "B"),
  "Failover, network frames per agent": ({ failover }) => cost(failover.networkBytes, "B"),
  "Failover, sent to all agents": (run) => cost(phase(run, "failover").sentBytes / 1e6, "MB"),
  "Failover, the leader's CPU time": (run) => cost(phase(run, "failover").cpuSeconds.leader ?? 0, "s"),
  "Failover, until a new service runs": ({ failover }) => cost(failover.startSeconds, "s"),
  "Failover, all agents back": ({ failover }) => cost(failover.allBackSeconds, "s"),
  "Failover with TLS alone, all agents back": ({ tlsAlone }) => cost(tlsAlone.allBackSeconds, "s"),
  "Loss of a zone, until the first replacement is healthy": ({ zone }) => cost(zone.firstHealthySeconds, "s"),
  "Loss of a zone, until all replacements are healthy": (run) =>
    cost(phase(run, "loss of a zone").seconds, "s"),
  "The leader's peak memory": ({ costs }) =>
    cost(
      costs.values().reduce((most, { peakMb }) => Math.max(most, peakMb.leader ?? 0), 0),
      "MB",
    ),
  "A master's data directory at the end": ({ diskMb }) => cost(diskMb, "MB"),
} satisfies Record<string, (run: Run) => Figure>;

function targetsOf(smallest: Run, largest: Run): readonly Target[] {
  const target = (name: keyof typeof ROWS, bound: number) => ({ name, figure: ROWS[name](largest), bound });
  const growth = (name: keyof typeof ROWS) =>
    target(name, (ROWS[name](smallest).value * GROWTH_MAX * largest.agents) / smallest.agents);
  return [
    target("Failover, network frames per agent", 20_000),
    target("New namespace, network frames per agent", 20_000),
    ...(smallest === largest
      ? []
      : [growth("Failover, the leader's CPU time"), growth("Failover, sent to all agents")]),
    {
      name: "Deployment, the leader's CPU time per launch",
      figure: launchMs(largest, "deployment"),
      bound: COST_GROWTH_MAX * launchMs(smallest, "deployment").value,
    },
    target("Failover, all agents back", 1.5 * largest.tlsAlone.allBackSeconds),
    target("One instance ends, network frames per agent", 300),
    target("Rolling update, p99 of API calls", 1),
    target("Rolling update, p99 of starts", 5),
    target("Rolling update, elections", 0),
    target("Loss of a zone, until the first replacement is healthy", AGENT_TIMEOUT_SECONDS + 10),
    target("Loss of a zone, until all replacements are healthy", AGENT_TIMEOUT_SECONDS + 30),
  ];
}

function targetsAgainst(previous: Run, run: Run): readonly Target[] {
  const share = run.agents < LARGE_CLUSTER_AGENTS ? 1 / 2 : 1 / 5;
  const target = (name: string, figureOf: (each: Run) => Figure) => ({
    name: `${name}, ${sizeOf(run)}`,
    figure: figureOf(run),
    bound: share * figureOf(previous).value,
  });
  return [
    target("Steady state, the leader's share of a core", (each) => shareOfCore(each, "steady state")),
    target("Rolling update, the leader's CPU time per launch", (each) => launchMs(each, "rolling update")),
  ];
}

function idleTable(runs: readonly Run[]): Table {
  const perMinute = (run: Run, count: keyof Counts) =>
    cost((60 * countsIn(run, "idle")[count]) / phase(run, "idle").seconds);
  return {
    id: "scale-idle",
    columns: ["Idle cluster", "Leader", "Follower", "Services", "Real agent", "Entries/min", "Writes/min"],
    rows: runs.map((run) => [
      nameOf(run),
      ...PROCESSES.map((each) => shareOfCore(run, "idle", each)),
      perMinute(run, "entries"),
      perMinute(run, "writes"),
    ]),
  };
}

function launchRow(run: Run, name: string) {
  const counts = countsIn(run, name);
  const idle = countsIn(run, "idle");
  const idleShare = phase(run, name).seconds / phase(run, "idle").seconds;
  const each = (count: keyof Counts) => perLaunch(run, name, counts[count] - idleShare * idle[count]);
  return [
    name,
    nameOf(run),
    reference(counts.launches),
    launchMs(run, name),
    launchMs(run, name, "services"),
    ...(["entries", "events", "writes", "offers", "preempted"] as const).map((count) => cost(each(count))),
    cost(each("logBytes") / 1_000, "KB"),
  ];
}

function launchTable(runs: readonly Run[]): Table {
  const counts = ["Entries", "Events", "Writes", "Offers", "Preempted", "Log"];
  return {
    id: "scale-launches",
    columns: ["One launch", "Cluster", "Launches", "Leader", "Services", ...counts],
    rows: LAUNCHING_PHASES.flatMap((name) => runs.map((run) => launchRow(run, name))),
  };
}

function totalsOf(run: Run): Totals {
  const usage = (name: string) => ({ seconds: phase(run, name).seconds, ...phase(run, name).controlPlane });
  return {
    name: `Tepui, ${nameOf(run)}`,
    instances: instancesOf(servicesOf(run.agents)),
    deployment: usage("deployment"),
    idle: usage("idle"),
    emptyMb: usage("queue").megabytes,
    deployedMb: usage("idle").megabytes,
  };
}

function summaryOf(runs: readonly Run[]): Pick<Table, "targets" | "headlines"> {
  const current = runs.filter(({ isPrevious }) => !isPrevious);
  const smallest = current[0];
  const largest = current.at(-1);
  if (smallest === undefined || largest === undefined) return {};
  const previousOf = (run: Run) => runs.find(({ isPrevious, agents }) => isPrevious && agents === run.agents);
  const compared = current.flatMap((run) => {
    const previous = previousOf(run);
    return previous === undefined ? [] : targetsAgainst(previous, run);
  });
  const allBack = ROWS["Failover, all agents back"];
  const before = previousOf(largest);
  const subject = `${largest.agents.toLocaleString("en")} emulated agents with the settings of \`tepui setup\``;
  const containers = ROWS.Containers(largest).value.toLocaleString("en");
  return {
    targets: [...compared, ...targetsOf(smallest, largest)],
    headlines: [
      {
        name: `${subject} and ${containers} containers: leader killed, until all agents are back`,
        figure: allBack(largest),
        ...(before && { peer: { name: `Tepui ${PREVIOUS_VERSION}`, value: allBack(before).value } }),
      },
    ],
  };
}

/** @param runs in ascending order of size */
export function reportAll(runs: readonly Run[], kubernetes: readonly Totals[]): void {
  if (runs.length > 0) {
    report({
      id: "scale",
      columns: ["Measurement", ...runs.map(nameOf)],
      rows: Object.entries(ROWS).map(([name, figureOf]) => [name, ...runs.map(figureOf)]),
      ...summaryOf(runs),
    });
    report(idleTable(runs));
    report(launchTable(runs));
  }
  if (runs.length + kubernetes.length > 0) report(totalsTable(runs.map(totalsOf), kubernetes));
}
