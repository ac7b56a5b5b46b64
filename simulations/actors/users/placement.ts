// Draws the fields of a definition that decide where its tasks fit. Some of the values fit no agent.
import type { Random } from "../../../src/kernel/ports.ts";
import { chance, pick } from "../../../src/kernel/random.ts";
import type { Features } from "../../worlds/workloads/features.ts";
import type { Constraint, UserObject, Work } from "./objects.ts";

const ON_AGENTS: readonly Constraint[] = [
  ["rack", "IS", "1"],
  ["rack", "IS", "2"],
  ["rack", "IS", "2"],
  ["rack", "IS", "9"],
  ["rack", "LIKE", "[2-3]"],
  ["rack", "UNLIKE", "1"],
  ["storage", "IS", "ssd"],
  ["storage", "UNLIKE", "s.*"],
  ["hostname", "LIKE", "a[13]"],
  ["@zone", "IS", "east"],
];
const ON_PEERS: readonly Constraint[] = [
  ["hostname", "UNIQUE"],
  ["hostname", "UNIQUE"],
  ["rack", "UNIQUE"],
  ["rack", "MAX_PER", "2"],
  ["rack", "GROUP_BY", "2"],
  ["@zone", "GROUP_BY"],
  ["rack", "CLUSTER"],
];

export function drawPlacement(random: Random, has: Features, { kind, hasVolume }: UserObject): Partial<Work> {
  const sometimes = (isOn: boolean, probability: number) => isOn && chance(random, probability);
  const constraints = [
    ...(sometimes(kind !== "container", hasVolume ? 1 / 6 : 1 / 2) ? [pick(random, ON_AGENTS)] : []),
    ...(sometimes(kind === "app" && !hasVolume, 1 / 2) ? [pick(random, ON_PEERS)] : []),
  ];
  return {
    ...(has.constraints && { constraints }),
    ...(sometimes(has.sizes, 1 / 3) && { cpus: pick(random, [0.5, 2, 2, 2, 3, 3, 4_000]) }),
    ...(sometimes(has.sizes, 1 / 6) && { mem: 5_000 }),
    ...(sometimes(has.gpus, 1 / 4) && { gpus: 1 }),
    ...(sometimes(has.ports && kind === "app", 2 / 3) && {
      hostPort: pick(random, ["fixed", "dynamic"] as const),
    }),
    ...(sometimes(has.networks && kind !== "container", 1 / 2) && { usesClusterNetwork: true }),
    ...(sometimes(has.reservations && kind === "app", 1 / 3) && { avoidsReservations: true }),
    ...(sometimes(has.priorities && kind !== "container", 1 / 2) && { priority: pick(random, [1, 2]) }),
  };
}

export function networksOf({ usesClusterNetwork }: Work): readonly object[] {
  return [usesClusterNetwork ? { mode: "container", name: "cluster" } : { mode: "container/bridge" }];
}
