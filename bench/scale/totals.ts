// The costs of a whole control plane, in one form for Tepui and Kubernetes.
import { cost, reference, type Table } from "../suite/table.ts";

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

export function totalsTable(own: readonly Totals[], peers: readonly Totals[]): Table {
  return {
    id: "scale-totals",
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
