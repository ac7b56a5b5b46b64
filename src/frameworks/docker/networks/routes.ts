// The routes below /networks.

import { compareText } from "../../../kernel/ids.ts";
import { namePatterns } from "../containers/name-patterns.ts";
import { flag, honored, objectOf, opaque, text } from "../containers/request/decode.ts";
import { EngineError, invalid } from "../http/errors.ts";
import { filtersParam, textParam } from "../http/query.ts";
import type { Call, Reply, Route } from "../http/route.ts";
import type { Container, Endpoint } from "../model.ts";
import { userRequestOf } from "../state/audit.ts";
import { STACK_LABEL } from "../swarm/spec/names.ts";
import { checkCombination, parseEndpoint } from "./endpoints.ts";
import { emitNetworkEvent } from "./events.ts";
import { isAttached, isBuiltIn, type Network } from "./model.ts";
import { parseNetworkRequest } from "./request.ts";
import { SHARED_NETWORK_CONFLICT } from "./shared.ts";
import { networkView } from "./views.ts";

export const networkRoutes: readonly Route[] = [
  { method: "GET", path: "/networks", access: "view", handle: list },
  { method: "POST", path: "/networks/create", access: "change", addsData: true, handle: create },
  { method: "POST", path: "/networks/prune", access: "change", handle: prune },
  { method: "GET", path: "/networks/:id+", access: "view", handle: inspect },
  { method: "DELETE", path: "/networks/:id+", access: "change", handle: remove },
  { method: "POST", path: "/networks/:id+/connect", access: "change", addsData: true, handle: connect },
  { method: "POST", path: "/networks/:id+/disconnect", access: "change", handle: disconnect },
];

function findNetwork({ engine, caller, params }: Call): Promise<Network> {
  return engine.networks.find(caller.namespace, params.id ?? "");
}

const ATTACHMENT = objectOf({
  Container: honored(text),
  EndpointConfig: honored(opaque),
  Force: honored(flag),
});

interface Attachment {
  readonly Container?: string;
  readonly EndpointConfig?: unknown;
  readonly Force?: boolean;
}

function usedNetworkIds({ engine, caller }: Call): ReadonlySet<string> {
  const running = engine.containers.list(caller.namespace).filter(isAttached);
  return new Set(running.flatMap(({ endpoints }) => endpoints.map(({ networkId }) => networkId)));
}

async function list(call: Call): Promise<Reply> {
  const { engine, caller, query } = call;
  const filters = filtersParam(query, ["dangling", "driver", "id", "label", "name", "scope", "type"]);
  const type = filters.values("type").find((value) => value !== "builtin" && value !== "custom");
  if (type !== undefined) throw invalid(`invalid filter: 'type'='${type}'`);
  const matchesName = namePatterns(filters.values("name"));
  const matchesId = namePatterns(filters.values("id"));
  const dangling = filters.boolean("dangling");
  const used = dangling === undefined ? undefined : usedNetworkIds(call);
  const networks = (await engine.networks.list(caller.namespace)).filter(
    (network) =>
      filters.matches("driver", (value) => value === network.driver) &&
      filters.matches("scope", (value) => value === network.scope) &&
      matchesName(network.name) &&
      matchesId(network.id) &&
      filters.matches("type", (value) => isBuiltIn(network) === (value === "builtin")) &&
      filters.matchesLabels(network.labels) &&
      (used === undefined || dangling !== (isBuiltIn(network) || used.has(network.id))),
  );
  const range = await engine.networks.range();
  networks.sort((a, b) => compareText(a.name, b.name));
  return { status: 200, body: networks.map((network) => networkView(network, range)) };
}

async function inspect(call: Call): Promise<Reply> {
  const { engine, caller, query, params } = call;
  const network = await findNetwork(call);
  if ((textParam(query, "scope") ?? network.scope) !== network.scope)
    throw new EngineError(404, `network ${params.id} not found`);
  const range = await engine.networks.range();
  return { status: 200, body: networkView(network, range, engine.containers.list(caller.namespace)) };
}

async function create({ engine, caller, json }: Call): Promise<Reply> {
  const ignored: string[] = [];
  const request = parseNetworkRequest(await json(), (warning) => ignored.push(warning));
  const unprinted = STACK_LABEL in request.labels && ignored.length > 0 && { warnings: ignored };
  const { id, warnings } = await engine.networks.create(caller, { ...request, ...unprinted });
  return { status: 201, body: { Id: id, Warning: [...ignored, ...warnings].join(". ") } };
}

async function remove(call: Call): Promise<Reply> {
  await call.engine.networks.remove(call.caller, await findNetwork(call));
  return { status: 204 };
}

async function prune({ engine, caller, query }: Call): Promise<Reply> {
  const filters = filtersParam(query, ["label", "label!", "until"]);
  const until = filters.time("until", engine.clock.wallMs()) ?? Number.POSITIVE_INFINITY;
  const deleted: string[] = [];
  for (const network of await engine.networks.list(caller.namespace)) {
    if (isBuiltIn(network) || network.createdAt > until || !filters.matchesLabels(network.labels)) continue;
    try {
      await engine.networks.remove(caller, network);
      deleted.push(network.name);
    } catch (error) {
      // The network is in use, or another request has removed it.
      if (!(error instanceof EngineError) || error.status >= 500) throw error;
    }
  }
  const attributes = { reclaimed: "0" };
  engine.events.emit({ namespace: caller.namespace, type: "network", action: "prune", id: "", attributes });
  return { status: 200, body: { NetworksDeleted: deleted.length > 0 ? deleted : null } };
}

async function connect(call: Call): Promise<Reply> {
  const { engine, caller } = call;
  const body = ATTACHMENT.decode(await call.json(), "", refuse) as Attachment;
  const network = await findNetwork(call);
  const container = engine.containers.find(caller.namespace, body.Container ?? "");
  if (container.definition.networkContainerId !== undefined) throw invalid(SHARED_NETWORK_CONFLICT);
  const endpoint = parseEndpoint(network, body.EndpointConfig, {
    containers: engine.containers,
    warn: refuse,
  });
  const others = container.endpoints.filter(({ name }) => name !== network.name);
  if (isAttached(container) && others.length < container.endpoints.length)
    throw new EngineError(
      403,
      `endpoint with name ${container.name} already exists in network ${network.name}`,
    );
  if (network.name === "host") throw new EngineError(403, HOST_NETWORK);
  const endpoints = [...others, endpoint];
  checkCombination(endpoints);
  await setEndpoints(call, container, endpoints);
  return { status: 200 };
}

const HOST_NETWORK = "container cannot be disconnected from host network or connected to host network";

/** The responses of connect and disconnect have no warnings. */
function refuse(warning: string): never {
  throw invalid(warning);
}

/** A stopped container can be disconnected from a network that has been removed. */
async function disconnect(call: Call): Promise<Reply> {
  const { engine, caller, params } = call;
  const body = ATTACHMENT.decode(await call.json(), "", refuse) as Attachment;
  const network = await findNetwork(call).catch((error: unknown) => {
    if (body.Force !== true) throw error;
  });
  const name = network?.name ?? params.id;
  const container = engine.containers.find(caller.namespace, body.Container ?? "");
  const endpoints = container.endpoints.filter((each) => each.name !== name);
  if (endpoints.length === container.endpoints.length)
    throw new EngineError(
      403,
      `container ${container.id} is not connected to ${isAttached(container) ? "" : "the "}network ${name}`,
    );
  if (name === "host" && isAttached(container)) throw new EngineError(403, HOST_NETWORK);
  await setEndpoints(call, container, endpoints);
  if (network !== undefined && !isAttached(container))
    emitNetworkEvent(engine, network, "disconnect", { container: container.id });
  return { status: 200 };
}

async function setEndpoints({ engine, caller }: Call, container: Container, endpoints: readonly Endpoint[]) {
  await engine.containers.update(
    container.id,
    { endpoints },
    userRequestOf(caller, "changed networks of container", container.name),
  );
  const stored = engine.containers.get(container.id)?.endpoints;
  try {
    await engine.networks.apply(container.id);
  } catch (error) {
    if (engine.containers.get(container.id)?.endpoints === stored)
      await engine.containers.update(container.id, { endpoints: container.endpoints });
    throw error;
  }
}
