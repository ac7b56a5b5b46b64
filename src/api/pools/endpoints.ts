// /tepui/v1/pools: lists, creates, changes and deletes pools.

import { parseResources } from "../../allocator/index.ts";
import { bool, dictionary, integer, optional, text as string } from "../../contract/schema/combinators.ts";
import { explained, nullable, readRequest, shape, unknownField } from "../../contract/schema/requests.ts";
import type { PoolListing, PoolRequest } from "../../kernel/agents/pools.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import { parseJson } from "../../kernel/text/json.ts";
import { POOL_MACHINES_DEFAULT } from "../../state/pools/limits.ts";
import { unknownPoolText } from "../../state/pools/queries.ts";
import type { MachineShape, PoolCommand, PoolSettings } from "../../state/pools/types.ts";
import { poolInfo, poolInfos } from "../../state/pools/view.ts";
import { visibleState } from "../../state/read-filter.ts";
import { type ApiContext, confirmReply, replyToOutcome } from "../context.ts";
import type { PathRequest } from "../endpoints/request.ts";
import { badRequest, jsonReply, type Reply, text } from "../http/reply.ts";
import { issuePoolCredential } from "./invitations.ts";
import { syncPool } from "./sync.ts";

type Handler = (context: ApiContext, request: PathRequest) => Promise<Reply>;

const whole = (name: string) => optional(explained(integer(), `${name} must be a whole number`));
const flag = (name: string) => optional(explained(bool, `${name} must be true or false`));
const REQUEST = shape<PoolRequest>(
  {
    name: optional(explained(string(), "name must be a string")),
    min: whole("min"),
    max: whole("max"),
    order: whole("order"),
    bootSeconds: whole("bootSeconds"),
    idleSeconds: whole("idleSeconds"),
    ephemeral: flag("ephemeral"),
    reserved: flag("reserved"),
    machine: optional(explained(nullable(string()), 'machine must be null, or such as "cpus:8;mem:32G"')),
    attributes: optional(explained(dictionary(string()), "attributes must be an object of strings")),
  },
  { expected: 'Expecting a body such as {"name": "batch", "max": 50}', unknown: unknownField },
);

export function getPools(context: ApiContext, { rest, target, principal }: PathRequest): Promise<Reply> {
  const name = rest.slice(1);
  const state = visibleState(context.master.state(), context.gate.acls(), principal);
  const pools = () => poolInfos(state, context.clock.wallMs());
  const reply =
    name === "" ? jsonReply({ pools: pools() } satisfies PoolListing) : poolReply(context, name, state);
  return confirmReply(context, reply, target);
}

/** Each handler authorizes its request, because the token of a pool may use the routes below that pool. */
export const postToPools: Handler = async (context, request) => {
  if (request.rest.length <= 1) return await createPool(context, request);
  const synced = /^\/([^/]+)\/sync$/.exec(request.rest)?.[1];
  if (synced !== undefined) return await syncPool(context, request, synced);
  return (await issuePoolCredential(context, request)) ?? text(404, "No such route");
};

async function createPool(context: ApiContext, request: PathRequest): Promise<Reply> {
  const denial = context.gate.authorize(request.principal, [{ permission: "change_members", object: {} }]);
  if (denial !== null) return denial;
  const body = readRequest(REQUEST, parseJson(request.body));
  if (!body.ok) return badRequest(body.error);
  const { name = "", min = 0 } = body.value;
  if (body.value.machine != null && body.value.max === undefined)
    return badRequest("A pool that the leader sizes needs max, which bounds its cost");
  const defaults = { name, min, max: Math.max(min, POOL_MACHINES_DEFAULT), order: 0 };
  return await putPool(context, request, changed(defaults, body.value), "new");
}

/** Changes only the fields that the body has. */
export const updatePool: Handler = async (context, request) => {
  const [name, body] = [request.rest.slice(1), readRequest(REQUEST, parseJson(request.body))];
  if (!body.ok) return badRequest(body.error);
  if ((body.value.name ?? name) !== name) return badRequest("A pool cannot be renamed");
  const pool = context.master.state().pools?.get(name);
  if (pool === undefined) return await confirmReply(context, poolReply(context, name), request.target);
  return await putPool(context, request, changed(pool.settings, body.value), "existing");
};

/** Also `…/NAME/machines/MACHINE`. */
export const deletePool: Handler = async (context, { rest, target }) => {
  const [, pool, name] = /^\/([^/]+)\/machines\/([^/]+)$/.exec(rest) ?? [];
  const outcome = await context.master.submit(
    pool && name ? { kind: "delete-pool-machine", pool, name } : { kind: "remove-pool", name: rest.slice(1) },
  );
  return await replyToOutcome(context, outcome, jsonReply({}), target);
};

async function putPool(
  context: ApiContext,
  { target }: PathRequest,
  settings: Result<PoolSettings, string>,
  expects: NonNullable<Extract<PoolCommand, { kind: "put-pool" }>["expects"]>,
): Promise<Reply> {
  if (!settings.ok) return badRequest(settings.error);
  const outcome = await context.master.submit({ kind: "put-pool", settings: settings.value, expects });
  // The pool may have become ephemeral, and hold the only copies of an image.
  context.imageHolders.schedule();
  return await replyToOutcome(context, outcome, poolReply(context, settings.value.name), target);
}

function poolReply({ master, clock }: ApiContext, name: string, state = master.state()): Reply {
  const pool = state.pools?.get(name);
  return pool === undefined
    ? text(404, unknownPoolText(name))
    : jsonReply(poolInfo(state, pool, clock.wallMs()));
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
