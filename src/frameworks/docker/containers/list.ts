// `GET /containers/json` and its filters.

import { listLayers } from "../../sdk/agent/index.ts";
import type { Engine } from "../engine.ts";
import { hasStatus, invalid } from "../http/errors.ts";
import { booleanParam, type Filters, filtersParam, integerParam } from "../http/query.ts";
import type { Call, Reply } from "../http/route.ts";
import type { Container } from "../model.ts";
import { parsePortRange } from "../ports/ranges.ts";
import { exposedPortsOf } from "../ports/requests.ts";
import { isTask, visibleTasks } from "../swarm/containers/lookup.ts";
import { namePatterns } from "./name-patterns.ts";
import { isRunning } from "./status.ts";
import { summaryView } from "./views.ts";

type Test = (container: Container) => boolean;
/** Parses one value of a filter. A container must pass the test of any value. */
type Parser = (value: string, call: Call) => Test | Promise<Test>;

const STATUSES = ["created", "running", "paused", "restarting", "removing", "exited", "dead"];
const HEALTH_STATUSES = ["starting", "healthy", "unhealthy", "none"];

const PARSERS: Readonly<Record<string, Parser>> = {
  id: (value) => (container) => container.id.startsWith(value),
  name(value) {
    const matches = namePatterns([value]);
    return ({ name }) => matches(name) || matches(`/${name}`);
  },
  status(value) {
    if (!STATUSES.includes(value)) throw invalid(`invalid filter 'status=${value}'`);
    return ({ status }) => status === value;
  },
  exited(value) {
    if (!/^[+-]?\d+$/.test(value)) throw invalid(`invalid filter 'exited=${value}': expected an integer`);
    return (each) => each.exitCode === Number(value) && !isRunning(each) && each.startedAt !== undefined;
  },
  health(value) {
    if (!HEALTH_STATUSES.includes(value)) throw invalid(`unrecognized filter value for health: ${value}`);
    return ({ health }) => (health?.status ?? "none") === value;
  },
  before(value, { engine, caller }) {
    const { createdAt } = engine.containers.find(caller.namespace, value);
    return (container) => container.createdAt < createdAt;
  },
  since(value, { engine, caller }) {
    const { createdAt } = engine.containers.find(caller.namespace, value);
    return (container) => container.createdAt > createdAt;
  },
  async ancestor(value, { engine, caller }) {
    const image = await engine.images.resolve(caller.namespace, value).catch((error: unknown) => {
      if (!hasStatus(error, 404) && !hasStatus(error, 400)) throw error;
    });
    return ({ definition }) => definition.imageId === image?.id;
  },
  volume: (value) => (container) =>
    container.definition.mounts.some(({ Name, Source, Destination }) =>
      [Name ?? Source, Destination].includes(value),
    ),
  network: (value) => (container) =>
    container.endpoints.some(({ name, networkId }) => name === value || networkId.startsWith(value)),
  publish(value) {
    const matches = portTest("publish", value);
    return ({ ports }) => ports.some(({ hostPort, protocol }) => matches(hostPort, protocol));
  },
  expose(value) {
    const matches = portTest("expose", value);
    return (each) =>
      isRunning(each) &&
      exposedPortsOf(each.definition).some((port) => matches(port.containerPort, port.protocol));
  },
  isolation: (value) => () => value === "default",
};

/** Parses `PORT[-PORT][/PROTOCOL]`. */
function portTest(filter: string, value: string): (port: number, protocol: string) => boolean {
  const [ports = "", wanted = "tcp"] = value.split("/");
  const range = parsePortRange(ports);
  if (range === undefined)
    throw invalid(`invalid filter '${filter}=${value}': expected PORT[-PORT][/PROTOCOL]`);
  return (port, protocol) => protocol === wanted && port >= range.begin && port <= range.end;
}

async function testsOf(filters: Filters, call: Call): Promise<readonly Test[]> {
  const wantsTasks = filters.boolean("is-task");
  const tests: Test[] = [(each) => wantsTasks !== !isTask(each) && !each.definition.isInternal];
  if (filters.values("label").length > 0)
    tests.push(({ definition }) => filters.matchesLabels(definition.config.Labels));
  for (const [name, parse] of Object.entries(PARSERS)) {
    const any: Test[] = [];
    for (const value of filters.values(name)) any.push(await parse(value, call));
    if (any.length > 0) tests.push((container) => any.some((test) => test(container)));
  }
  return tests;
}

export async function listContainers(call: Call): Promise<Reply> {
  const { engine, caller, query } = call;
  const filters = filtersParam(query, [...Object.keys(PARSERS), "label", "is-task"]);
  const limit = integerParam(query, "limit") ?? 0;
  const isAll = booleanParam(query, "all") || limit > 0 || filters.values("status").length > 0;
  const tests = await testsOf(filters, call);
  const tasks = await visibleTasks(call);
  const selected = [...engine.containers.list(caller.namespace), ...tasks]
    .filter((container) => (isAll || isRunning(container)) && tests.every((test) => test(container)))
    .reverse()
    .sort((a, b) => b.createdAt - a.createdAt)
    .slice(0, limit > 0 ? limit : undefined);
  const sizes = booleanParam(query, "size") ? await sizesOf(engine, caller.namespace, selected) : undefined;
  const now = engine.clock.wallMs();
  return { status: 200, body: selected.map((each) => Object.assign(summaryView(each, now), sizes?.(each))) };
}

/** Measures the writable layers on their agents. A layer on an inactive agent counts as empty. */
export async function sizesOf(engine: Engine, namespace: string, containers: readonly Container[]) {
  const agentIds = new Set(containers.map(({ layerAgentId }) => layerAgentId));
  const agents = (await engine.agents.list()).filter(({ id, isActive }) => isActive && agentIds.has(id));
  const only = containers.length === 1 && containers[0] !== undefined ? { id: containers[0].id } : {};
  const [images, ...layers] = await Promise.all([
    engine.images.client.list({ namespace }),
    ...agents.map(({ address }) => listLayers(engine.agentClient, address, { ...only, withSize: true })),
  ]);
  const bytes = new Map([...images, ...layers.flat()].map(({ id, sizeBytes = 0 }) => [id, sizeBytes]));
  return ({ id, definition }: Container) => {
    const SizeRw = bytes.get(id) ?? 0;
    return { SizeRw, SizeRootFs: SizeRw + (bytes.get(definition.imageId) ?? 0) };
  };
}
