// Counts what the tasks and executors of each top-level role hold, so that a launch can be checked against its
// namespace's limits without a scan. Roles without a namespace are counted too, because one may be created later.
import type { Resources } from "../../allocator/index.ts";
import { isRevocable } from "../../placement/resources/revocable.ts";
import type { ClusterState, Executor, Task } from "../model.ts";
import type { TaskNetwork } from "../network/model.ts";
import type { Held } from "./model.ts";

type Counted = Pick<ClusterState, "held">;

export const NOTHING_HELD: Readonly<Held> = {
  tasks: 0,
  addresses: 0,
  hostPorts: 0,
  cpus: 0,
  mem: 0,
  disk: 0,
  gpus: 0,
  revocableCpus: 0,
  revocableMem: 0,
};

/** Call when the task starts to hold its resources, and with -1 when it stops. */
export function countTask(state: Counted, { role, resources, network }: Task, sign: 1 | -1): void {
  count(state, role, resources, sign, 1, addressesOf(network));
}

export function countExecutor(state: Counted, { role, resources }: Executor, sign: 1 | -1): void {
  count(state, role, resources, sign, 0, 0);
}

/** Each task of a pod counts, although they share an address. */
export function addressesOf(network: TaskNetwork | undefined): number {
  if (network === undefined) return 0;
  if (network.isDelegated === true) return network.delegatedAddresses ?? 0;
  return network.networks.length > 0 || network.isChanged === true ? 1 : 0;
}

export function addResources(held: Held, resources: Resources, sign: 1 | -1 = 1): void {
  for (const resource of resources) {
    const { name, value } = resource;
    if (value.kind === "scalar") {
      if (isRevocable(resource))
        held[name === "cpus" ? "revocableCpus" : "revocableMem"] += sign * value.millis;
      else if (name === "cpus" || name === "mem" || name === "disk" || name === "gpus")
        held[name] += sign * value.millis;
    } else if (name === "ports" && value.kind === "ranges")
      for (const { begin, end } of value.ranges) held.hostPorts += sign * (end - begin + 1);
  }
}

export function holdsRevocable({ revocableCpus, revocableMem }: Held): boolean {
  return revocableCpus + revocableMem > 0;
}

/** Like `namespaceNameOf`, but allocates nothing for a role without a slash. */
export function topLevelRole(role: string): string {
  const slash = role.indexOf("/");
  return slash < 0 ? role : role.slice(0, slash);
}

function count(
  { held }: Counted,
  role: string,
  resources: Resources,
  sign: 1 | -1,
  tasks: number,
  addresses: number,
): void {
  const name = topLevelRole(role);
  if (!held.has(name)) held.set(name, { ...NOTHING_HELD });
  const total = held.get(name) as Held;
  total.tasks += sign * tasks;
  total.addresses += sign * addresses;
  addResources(total, resources, sign);
  if (
    total.tasks + total.hostPorts + total.cpus + total.mem + total.disk + total.gpus === 0 &&
    !holdsRevocable(total)
  )
    held.delete(name);
}
