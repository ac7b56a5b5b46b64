// POST /tepui/v1/pools/NAME/sync: takes the report of `tepui pool run`, and responds with its orders.

import { CLOUD_ERROR_CHARACTERS_MAX, type CloudOrders } from "../../kernel/agents/pools.ts";
import { unknownPoolText } from "../../state/pools/queries.ts";
import { ordersOf } from "../../state/pools/sizing/decide.ts";
import type { PoolSettings } from "../../state/pools/types.ts";
import { confirmReply, replyToOutcome } from "../context.ts";
import type { Handler } from "../endpoints/request.ts";
import { text, typedJson } from "../http/reply.ts";
import { authorizePool } from "./access.ts";

const RUNNER_TIMEOUT_MS = 10_000;

/** The process that has each pool's orders. Two would both create each machine. A change of the settings forgets it. */
const RUNNERS = new WeakMap<PoolSettings, { id: string; seenAt: number }>();

export const syncPool: Handler<"POST /tepui/v1/pools/{name}/sync"> = async (context, request) => {
  const { master, clock } = context;
  const { name } = request.params;
  const denial = authorizePool(context, request.principal, name);
  if (denial !== null) return denial;
  const body = request.parse();
  if (!body.ok) return body.error;
  const { runner, failed, error, ...rest } = body.value;
  const settings = master.state().pools?.get(name)?.settings;
  if (settings !== undefined && settings.machine === undefined)
    return text(
      409,
      `The leader does not size pool "${name}"; describe its machines with tepui pool update --machine`,
    );
  if (settings !== undefined && !takeOrders(settings, runner, clock.monotonicMs()))
    return text(
      409,
      `Another tepui pool run has the orders of pool "${name}"; this one takes over if that stops`,
    );
  const report = {
    ...rest,
    failed: failed.map((each) => ({ ...each, message: oneLine(each.message) })),
    ...(error && { error: oneLine(error) }),
  };
  const outcome = await master.submit({ kind: "sync-pool", pool: name, report });
  const pool = master.state().pools?.get(name);
  const reply =
    pool === undefined ? text(404, unknownPoolText(name)) : typedJson<CloudOrders>(ordersOf(pool));
  // A deletion must not be ordered from an entry that is not committed.
  return await replyToOutcome(
    context,
    outcome,
    await confirmReply(context, reply, request.target),
    request.target,
  );
};

function takeOrders(settings: PoolSettings, id: string, now: number): boolean {
  const holder = RUNNERS.getOrInsertComputed(settings, () => ({ id, seenAt: now }));
  if (holder.id !== id && now < holder.seenAt + RUNNER_TIMEOUT_MS) return false;
  Object.assign(holder, { id, seenAt: now });
  return true;
}

function oneLine(message: string): string {
  return message.slice(0, CLOUD_ERROR_CHARACTERS_MAX).replace(/[\s\p{Cc}]+/gu, " ");
}
