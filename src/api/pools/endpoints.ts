// /tepui/v1/pools: lists, creates, changes and deletes pools.

import { parseResources } from "../../allocator/index.ts";
import { poolInfo, poolInfos } from "../../explain/cluster/pools.ts";
import type { PoolInfo, PoolRequest } from "../../kernel/agents/pools.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import { POOL_MACHINES_DEFAULT } from "../../state/pools/limits.ts";
import { unknownPoolText } from "../../state/pools/queries.ts";
import type { MachineShape, PoolCommand, PoolSettings } from "../../state/pools/types.ts";
import { visibleState } from "../../state/read-filter.ts";
import { type ApiContext, confirmReply, replyToOutcome, submitCommand } from "../context.ts";
import type { Handler, PathRequest } from "../endpoints/request.ts";
import { badRequest, type Reply, text, typedJson } from "../http/reply.ts";

export const listPools: Handler<"GET /tepui/v1/pools"> = (context, { target, principal }) => {
  const state = visibleState(context.master.state(), context.gate.acls(), principal);
  return confirmReply(context, typedJson({ pools: poolInfos(state, context.clock.wallMs()) }), target);
};

export const getPool: Handler<"GET /tepui/v1/pools/{name}"> = (context, { params, target, principal }) => {
  const state = visibleState(context.master.state(), context.gate.acls(), principal);
  return confirmReply(context, poolReply(context, params.name, state), target);
};

export const createPool: Handler<"POST /tepui/v1/pools"> = (context, request) => {
  const body = request.parse();
  if (!body.ok) return body.error;
  const { name = "", min = 0 } = body.value;
  if (body.value.machine != null && body.value.max === undefined)
    return badRequest("A pool that the leader sizes needs max, which bounds its cost");
  const defaults = { name, min, max: Math.max(min, POOL_MACHINES_DEFAULT), order: 0 };
  return putPool(context, request, changed(defaults, body.value), "new");
};

export const updatePool: Handler<"PUT /tepui/v1/pools/{name}"> = (context, request) => {
  const { name } = request.params;
  const body = request.parse();
  if (!body.ok) return body.error;
  if ((body.value.name ?? name) !== name) return badRequest("A pool cannot be renamed");
  const pool = context.master.state().pools?.get(name);
  if (pool === undefined) return confirmReply(context, poolReply(context, name), request.target);
  return putPool(context, request, changed(pool.settings, body.value), "existing");
};

export const deletePool: Handler<"DELETE /tepui/v1/pools/{name}"> = async (context, { params, target }) => {
  return await submitCommand(context, { kind: "remove-pool", name: params.name }, target, typedJson({}));
};

export const deleteMachine: Handler<"DELETE /tepui/v1/pools/{name}/machines/{machine}"> = async (
  context,
  { params: { name: pool, machine: name }, target },
) => {
  return await submitCommand(context, { kind: "delete-pool-machine", pool, name }, target, typedJson({}));
};

async function putPool(
  context: ApiContext,
  { target }: PathRequest,
  settings: Result<PoolSettings, string>,
  expects: NonNullable<Extract<PoolCommand, { kind: "put-pool" }>["expects"]>,
): Promise<Reply<PoolInfo>> {
  if (!settings.ok) return badRequest(settings.error);
  const outcome = await context.master.submit({ kind: "put-pool", settings: settings.value, expects });
  // The pool may have become ephemeral, and hold the only copies of an image.
  context.imageHolders.schedule();
  return await replyToOutcome(context, outcome, poolReply(context, settings.value.name), target);
}

function poolReply({ master, clock }: ApiContext, name: string, state = master.state()): Reply<PoolInfo> {
  const pool = state.pools?.get(name);
  return pool === undefined
    ? text(404, unknownPoolText(name))
    : typedJson(poolInfo(state, pool, clock.wallMs()));
}

function changed(before: PoolSettings, request: PoolRequest): Result<PoolSettings, string> {
  const { min = before.min, max = before.max, order = before.order } = request;
  const { ephemeral = before.isEphemeral, reserved = before.isReserved } = request;
  const bootMs = request.bootSeconds === undefined ? before.bootMs : request.bootSeconds * 1_000;
  const idleMs = request.idleSeconds === undefined ? before.idleMs : request.idleSeconds * 1_000;
  const machine = changedMachine(before.machine, request);
  if (typeof machine === "string") return err(machine);
  return ok({
    name: before.name,
    min,
    max,
    order,
    ...(ephemeral && { isEphemeral: true }),
    ...(reserved && { isReserved: true }),
    ...(machine && { machine }),
    ...(bootMs !== undefined && { bootMs }),
    ...(idleMs !== undefined && { idleMs }),
  });
}

function changedMachine(
  before: MachineShape | undefined,
  { machine, attributes }: PoolRequest,
): MachineShape | string | undefined {
  const resources =
    machine === null ? undefined : machine === undefined ? before?.resources : resourcesOf(machine);
  if (typeof resources === "string") return resources;
  if (resources !== undefined) return { resources, attributes: attributes ?? before?.attributes ?? {} };
  if (Object.keys(attributes ?? {}).length === 0) return undefined;
  return "The attributes describe the machines that the leader orders, so they need machine too";
}

function resourcesOf(machine: string): MachineShape["resources"] | string {
  const parsed = parseResources(machine);
  return parsed.ok ? parsed.value : `machine: ${parsed.error}`;
}
