// The costs of a whole control plane, in one form for Tepui and Kubernetes.
import { type cost, reference, type Table } from "../suite/table.ts";

export interface Totals {
  readonly name: string;
  readonly instances: number;
  readonly deployment: Usage;
  readonly rest: Usage;
  /** Resident, before the deployment and after the rest that follows it. */
  readonly emptyMb: number;
  readonly deployedMb: number;
}

export interface Usage {
  readonly seconds: number;
  readonly cpuSeconds: number;
}

export function totalsTable(id: string, all: readonly Totals[], figure: typeof cost): Table {
  return {
    id,
    columns: [
      "Control plane",
      "Instances",
      "Deployment",
      "CPU each",
      "Memory each",
      "CPU at rest",
      "Memory at rest",
    ],
    rows: all.map(({ name, instances, deployment, rest, emptyMb, deployedMb }) => [
      name,
      reference(instances),
      figure(deployment.seconds, "s"),
      figure((1_000 * deployment.cpuSeconds) / instances, "ms"),
      figure((1_024 * (deployedMb - emptyMb)) / instances, "KB"),
      figure((100 * rest.cpuSeconds) / rest.seconds, "%"),
      figure(deployedMb, "MB"),
    ]),
  };
}
