// Invalid calls, as a buggy or malicious client might send. None may change the state or crash a master.
import type { Offer, SchedulerCall } from "../../../src/contract/types.ts";
import type { Random } from "../../../src/kernel/ports.ts";
import { below, pick, randomUuid } from "../../../src/kernel/random.ts";

/** Returns a call to send for the framework, or random bytes. */
export function invalidCall(random: Random, offer: Offer): SchedulerCall | Uint8Array {
  return pick(random, generators)(random, offer);
}

const generators: readonly ((random: Random, offer: Offer) => SchedulerCall | Uint8Array)[] = [
  (random) => Uint8Array.from({ length: below(random, 200) }, () => below(random, 256)),
  () => ({ type: "ACCEPT" }),
  () => ({ type: "UNKNOWN" }),
  (random) => accept([{ value: randomUuid(random) }], []),
  () => accept([], []),
  (_random, offer) => accept([{ value: `${offer.id.value}9999999` }], [task(offer, "x", 1)]),
  (random) => ({
    type: "KILL",
    kill: { task_id: { value: randomUuid(random) }, agent_id: { value: "no-such-agent" } },
  }),
  (random, offer) => ({
    type: "ACKNOWLEDGE",
    acknowledge: {
      agent_id: offer.agent_id,
      task_id: { value: randomUuid(random) },
      uuid: Uint8Array.from({ length: pick(random, [0, 3, 16, 40]) }, () => below(random, 256)),
    },
  }),
  (random) => ({
    type: "RECONCILE",
    reconcile: {
      tasks: Array.from({ length: below(random, 50) }, () => ({ task_id: { value: randomUuid(random) } })),
    },
  }),
  () => ({ type: "REVIVE", revive: { roles: ["no/such/role", "*"] } }),
  (_random, offer) => ({
    type: "MESSAGE",
    message: {
      agent_id: offer.agent_id,
      executor_id: { value: "../../etc" },
      data: new Uint8Array(100),
    },
  }),
  (_random, offer) => ({
    type: "SHUTDOWN",
    shutdown: { agent_id: offer.agent_id, executor_id: { value: "nobody" } },
  }),
];

function task(offer: Offer, id: string, cpus: number) {
  return {
    name: id,
    task_id: { value: id },
    agent_id: offer.agent_id,
    resources: [{ name: "cpus", type: "SCALAR" as const, scalar: { value: cpus } }],
    command: { value: "true" },
  };
}

function accept(
  offer_ids: readonly { readonly value: string }[],
  tasks: readonly ReturnType<typeof task>[],
): SchedulerCall {
  const operations = [{ type: "LAUNCH" as const, launch: { task_infos: tasks } }];
  return { type: "ACCEPT", accept: { offer_ids, operations } };
}
