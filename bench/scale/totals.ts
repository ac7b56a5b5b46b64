// The costs of a whole control plane, in one form for Tepui and Kubernetes.
import { cost, type Headline, reference, type Table } from "../suite/table.ts";

export interface Totals {
  readonly name: string;
  readonly instances: number;
  readonly deployment: Usage;
  readonly idle: Usage;
  /** Resident, before the deployment and while the cluster is idle. */
  readonly emptyMb: number;
  readonly deployedMb: number;
}

export interface Usage {
  readonly seconds: number;
  readonly cpuSeconds: number;
}

/** @param own of clusters with equal sizes, the current release comes last */
export function totalsTable(own: readonly Totals[], peers: readonly Totals[]): Table {
  return {
    id: "scale-totals",
    headlines: peers.slice(-1).flatMap((peer) => headlinesOf(own, peer)),
    columns: [
      "Control plane",
      "Instances",
      "Deployment",
      "Idle CPU",
      "CPU per instance",
      "Idle memory",
      "Memory per instance",
    ],
    rows: [...own.map((each) => rowOf(each, cost)), ...peers.map((each) => rowOf(each, reference))],
  };
}

function headlinesOf(own: readonly Totals[], peer: Totals): readonly Headline[] {
  const same = own.findLast(({ instances }) => instances === peer.instances);
  if (same === undefined) return [];
  return [
    {
      name: `Deployment of ${same.instances.toLocaleString("en")} instances on emulated machines, until all are healthy`,
      figure: cost(same.deployment.seconds, "s"),
      peer: { name: "Kubernetes 1.34", value: peer.deployment.seconds },
    },
  ];
}

/** The CPU seconds beyond those that the same time would have cost without any change. */
export function beyondIdle(usage: Usage, idle: Usage): number {
  return usage.cpuSeconds - (idle.cpuSeconds * usage.seconds) / idle.seconds;
}

function rowOf({ name, instances, deployment, idle, emptyMb, deployedMb }: Totals, figure: typeof cost) {
  return [
    name,
    reference(instances),
    figure(deployment.seconds, "s"),
    figure((100 * idle.cpuSeconds) / idle.seconds, "%"),
    figure((1_000 * beyondIdle(deployment, idle)) / instances, "ms"),
    figure(deployedMb, "MB"),
    figure((1_024 * (deployedMb - emptyMb)) / instances, "KB"),
  ];
}
