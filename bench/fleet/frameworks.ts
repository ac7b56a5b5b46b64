// The benchmark's frameworks. A minimal client fills the cluster; the SDK then takes over the framework id for the failover.
import { setTimeout as sleep } from "node:timers/promises";
import { decodeProtobuf } from "../../src/contract/codec/codec.ts";
import { messageTypes } from "../../src/contract/message-types.ts";
import type { Offer, OfferOperation } from "../../src/contract/types.ts";
import { Framework } from "../../src/frameworks/sdk/index.ts";
import { partition, pushAll } from "../../src/kernel/lists.ts";
import { CallSocket } from "../pipeline/call-socket.ts";
import { subscribe } from "../pipeline/framework.ts";
import { progress } from "./progress.ts";

const NAME = "fleet";
/** Tasks that are launched but not yet running. */
const LAUNCHING_MAX = 4_000;
const REFUSE_SECONDS = 3_600;
const OFFERS_PER_DECLINE = 100;
const CALL_INTERVAL_MS = 100;
const scalar = (name: string, value: number) => ({ name, type: "SCALAR" as const, scalar: { value } });
const RESOURCES = [scalar("cpus", 0.1), scalar("mem", 64)];

function launch({ agent_id }: Offer, ids: readonly string[]): OfferOperation {
  const command = { shell: true, value: "sleep infinity" };
  const task = (value: string) => ({
    name: NAME,
    task_id: { value },
    agent_id,
    resources: RESOURCES,
    command,
  });
  return { type: "LAUNCH", launch: { task_infos: ids.map(task) } };
}

function fail(reason: string): never {
  throw new Error(reason);
}

/**
 * Launches tasks on empty agents and acknowledges their updates. Call `close` once the SDK has taken over.
 * @param filled the ids of the agents that have tasks; grows to `filledMax`
 */
export async function startFilling(
  leader: string,
  tasksPerAgent: number,
  filled: Set<string>,
  filledMax: number,
): Promise<{ readonly id: string; close(): void }> {
  const offers: Offer[] = [];
  const calls = new CallSocket(leader, fail, Number.POSITIVE_INFINITY);
  const send = (call: Parameters<typeof framework.request>[0]) =>
    calls.send(framework.request(call), () => undefined);
  let [launched, running] = [0, 0];
  const launchMore = (): void => {
    while (launched - running < LAUNCHING_MAX && filled.size < filledMax) {
      const offer = offers.pop();
      if (offer === undefined) return;
      filled.add(offer.agent_id.value);
      const ids = Array.from({ length: tasksPerAgent }, () => `task-${launched++}`);
      const filters = { refuse_seconds: REFUSE_SECONDS };
      send({ type: "ACCEPT", accept: { offer_ids: [offer.id], operations: [launch(offer, ids)], filters } });
    }
  };
  const onRecord = (record: Buffer): void => {
    const event = decodeProtobuf(messageTypes.SchedulerEvent, record);
    const status = event.ok ? event.value.update?.status : fail(event.error);
    if (status === undefined) return;
    const { state, message, agent_id, task_id, uuid } = status;
    if (state !== "TASK_RUNNING" || agent_id === undefined || uuid === undefined)
      fail(`${state}: ${message}`);
    send({ type: "ACKNOWLEDGE", acknowledge: { agent_id, task_id, uuid } });
    running++;
    launchMore();
  };
  const onOffers = (made: readonly Offer[]): void => {
    const [unwanted, empty] = partition(made, ({ agent_id }) => filled.has(agent_id.value));
    pushAll(offers, empty);
    queueMicrotask(() => {
      for (let at = 0; at < unwanted.length; at += OFFERS_PER_DECLINE) {
        const offer_ids = unwanted.slice(at, at + OFFERS_PER_DECLINE).map(({ id }) => id);
        send({ type: "DECLINE", decline: { offer_ids, filters: { refuse_seconds: REFUSE_SECONDS } } });
      }
      launchMore();
    });
  };
  // The takeover ends the stream. An earlier end is noticed as a timeout.
  const framework = await subscribe(leader, NAME, { onRecord, onOffers, onFailure: () => undefined });
  return {
    id: framework.id,
    close() {
      framework.close();
      calls.close();
    },
  };
}

/** Subscribes through the SDK, with offers suppressed. */
export async function takeOver(masters: readonly string[], frameworkId: string): Promise<Framework> {
  const identity = { name: NAME, user: "nobody", frameworkId, roles: ["bench"] };
  const framework = new Framework({ ...identity, masters, suppressedRoles: ["bench"] });
  await framework.start();
  return framework;
}

export interface FailoverFramework {
  /** @returns the duration of the slowest call since the launch, in milliseconds */
  stop(): Promise<number>;
}

/**
 * After its next resubscription, the framework revives, launches one task on the first offer and suppresses again. It then
 * reconciles a task at intervals, to measure how long a call waits while the agents reregister.
 */
export function launchAfterFailover(framework: Framework): FailoverFramework {
  let isStopping = false;
  let slowestCall: Promise<number> | undefined;
  const launchAndTimeCalls = async (offer: Offer): Promise<number> => {
    await framework.accept([offer], [launch(offer, ["after-failover"])]);
    await framework.suppress();
    let slowestMs = 0;
    do {
      const startedAt = performance.now();
      await framework.reconcile(["task-0"]);
      slowestMs = Math.max(slowestMs, performance.now() - startedAt);
      await sleep(CALL_INTERVAL_MS);
    } while (!isStopping);
    return slowestMs;
  };
  framework.on("subscribed", () => {
    progress("resubscribed");
    return framework.revive();
  });
  framework.on("offers", (offers) => {
    const unused = [...offers];
    const offer = slowestCall === undefined ? unused.pop() : undefined;
    if (offer !== undefined) slowestCall = launchAndTimeCalls(offer);
    return unused.length === 0 ? undefined : framework.decline(unused, REFUSE_SECONDS);
  });
  return {
    async stop() {
      isStopping = true;
      const slowestMs = await (slowestCall ?? fail("the framework received no offer"));
      await framework.stop();
      return slowestMs;
    },
  };
}
