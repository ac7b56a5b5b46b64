// PUT and DELETE /tepui/v1/maintenance: change the windows of some hosts. Mesos' call replaces the whole schedule, so two
// clients that use it at the same time lose each other's windows.

import type { WindowDrain } from "../../../state/drains/types.ts";
import type { Unavailability } from "../../../state/model.ts";
import { type ApiContext, replyToOutcome } from "../../context.ts";
import { authorizeDrain, termsOf } from "../../drains/endpoints.ts";
import { badRequest, empty, type Reply } from "../../http/reply.ts";
import type { Handler } from "../request.ts";

const NANOS_PER_MS = 1_000_000n;

export const scheduleHosts: Handler<"PUT /tepui/v1/maintenance"> = (
  context,
  { parse, target, principal },
) => {
  const body = parse();
  if (!body.ok) return body.error;
  const { hosts, startMs, durationMs, drain } = body.value;
  const denial = drain && authorizeDrain(context, principal);
  if (denial) return denial;
  const duration = durationMs === undefined ? null : BigInt(durationMs) * NANOS_PER_MS;
  return setWindow(
    context,
    hosts,
    { start: BigInt(startMs) * NANOS_PER_MS, duration },
    target,
    drain && { ...termsOf(drain, principal), leadMs: drain.leadMs },
  );
};

export const unscheduleHosts: Handler<"DELETE /tepui/v1/maintenance"> = (context, { query, target }) => {
  const hosts = query.getAll("host");
  return hosts.length === 0
    ? badRequest("Expecting the parameter 'host'")
    : setWindow(context, hosts, null, target);
};

async function setWindow(
  context: ApiContext,
  hosts: readonly string[],
  unavailability: Unavailability | null,
  target: string,
  drain?: WindowDrain,
): Promise<Reply> {
  const outcome = await context.master.submit({
    kind: "set-maintenance-window",
    hosts,
    unavailability,
    ...(drain && { drain }),
  });
  return replyToOutcome(context, outcome, empty(200), target);
}
