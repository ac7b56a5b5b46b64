// Prometheus metrics about resources: of the cluster, of each framework, and of each role with its quota.
import { gauge, type Labels, type MetricFamily } from "../../contract/metrics/metric.ts";
import type { Scalar, Scalars } from "../../master/metrics/scalar-sums.ts";
import { frameworkLabels } from "./prometheus-cluster.ts";
import type { MetricsSample } from "./sample.ts";

const MEBIBYTE = 1024 * 1024;

/** Each resource's metric name, and the factor from thousandths to the metric's base unit. */
const UNITS: readonly { readonly scalar: Scalar; readonly name: string; readonly unit: number }[] = [
  { scalar: "cpus", name: "cpus", unit: 1 / 1_000 },
  { scalar: "gpus", name: "gpus", unit: 1 / 1_000 },
  { scalar: "mem", name: "memory_bytes", unit: MEBIBYTE / 1_000 },
  { scalar: "disk", name: "disk_bytes", unit: MEBIBYTE / 1_000 },
];

type Amounts = readonly (readonly [Labels, Partial<Scalars>])[];

export function resourceMetrics(sample: MetricsSample): readonly MetricFamily[] {
  return [
    ...gaugesPerResource(
      "tepui_cluster",
      "Resources of all agents: total, used by tasks, and offered.",
      clusterAmounts(sample),
    ),
    ...gaugesPerResource(
      "tepui_framework",
      "Resources allocated or offered to a framework.",
      frameworkAmounts(sample),
    ),
    ...gaugesPerResource(
      "tepui_role",
      "Resources allocated or offered to a role and its descendants, and its quota.",
      roleAmounts(sample),
    ),
  ];
}

function clusterAmounts({ counts, usage }: MetricsSample): Amounts {
  const { totals } = counts.agents;
  return [
    [{ kind: "total" }, totals.nonRevocable],
    [{ kind: "used" }, usage.used],
    [{ kind: "offered" }, counts.offers.held.nonRevocable],
  ];
}

function frameworkAmounts({ state, usage }: MetricsSample): Amounts {
  return [...usage.frameworks].flatMap(([id, held]) => {
    const framework = state.frameworks.get(id);
    return framework === undefined ? [] : [[frameworkLabels(framework), held] as const];
  });
}

function roleAmounts({ state: { allocator }, usage }: MetricsSample): Amounts {
  return [...usage.roles].flatMap(([role, held]) => {
    const { guarantees, limits } = allocator.roles.get(role)?.quota ?? {};
    return [
      [{ role, kind: "held" }, held] as const,
      ...(guarantees === undefined
        ? []
        : [[{ role, kind: "guaranteed" }, Object.fromEntries(guarantees)] as const]),
      ...(limits === undefined ? [] : [[{ role, kind: "limit" }, Object.fromEntries(limits)] as const]),
    ];
  });
}

/** Omits missing amounts, because no limit is different from a limit of 0. */
function gaugesPerResource(prefix: string, help: string, amounts: Amounts): readonly MetricFamily[] {
  return UNITS.map(({ scalar, name, unit }) => {
    const samples = amounts.flatMap(([labels, { [scalar]: amount }]) =>
      amount === undefined ? [] : [[labels, amount * unit] as const],
    );
    return gauge(`${prefix}_${name}`, help, samples);
  });
}
