// Prometheus metrics about resources: of the cluster, of each framework, and of each role with its quota.
import { type Family, gauge, type Labels } from "../../contract/metrics/families.ts";
import type { Scalar, Scalars } from "../../master/counts/scalar-sums.ts";
import { labelsOf } from "./cluster-families.ts";
import type { Gathered } from "./gathered.ts";

const MEBIBYTE = 1024 * 1024;

/** Each resource's metric name, and the factor from thousandths to the metric's base unit. */
const UNITS: readonly { readonly scalar: Scalar; readonly name: string; readonly unit: number }[] = [
  { scalar: "cpus", name: "cpus", unit: 1 / 1_000 },
  { scalar: "gpus", name: "gpus", unit: 1 / 1_000 },
  { scalar: "mem", name: "memory_bytes", unit: MEBIBYTE / 1_000 },
  { scalar: "disk", name: "disk_bytes", unit: MEBIBYTE / 1_000 },
];

type Amounts = readonly (readonly [Labels, Partial<Scalars>])[];

export function resourceFamilies(gathered: Gathered): readonly Family[] {
  return [
    ...inUnits(
      "tepui_cluster",
      "Resources of all agents: total, used by tasks, and offered.",
      ofCluster(gathered),
    ),
    ...inUnits("tepui_framework", "Resources allocated or offered to a framework.", ofFrameworks(gathered)),
    ...inUnits(
      "tepui_role",
      "Resources allocated or offered to a role and its descendants, and its quota.",
      ofRoles(gathered),
    ),
  ];
}

function ofCluster({ counts, usage }: Gathered): Amounts {
  const { totals } = counts.agents;
  return [
    [{ kind: "total" }, totals.lasting],
    [{ kind: "used" }, usage.used],
    [{ kind: "offered" }, counts.offers.held.lasting],
  ];
}

function ofFrameworks({ state, usage }: Gathered): Amounts {
  return [...usage.frameworks].flatMap(([id, held]) => {
    const framework = state.frameworks.get(id);
    return framework === undefined ? [] : [[labelsOf(framework), held] as const];
  });
}

function ofRoles({ state: { allocator }, usage }: Gathered): Amounts {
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
function inUnits(owner: string, help: string, amounts: Amounts): readonly Family[] {
  return UNITS.map(({ scalar, name, unit }) => {
    const known = amounts.flatMap(([labels, { [scalar]: amount }]) =>
      amount === undefined ? [] : [[labels, amount * unit] as const],
    );
    return gauge(`${owner}_${name}`, help, known);
  });
}
