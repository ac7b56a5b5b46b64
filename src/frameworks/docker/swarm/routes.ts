// The routes of Swarm: services, tasks, nodes, secrets and configs.

import { errorMessage } from "../../../kernel/errors.ts";
import { EngineError, invalid } from "../http/errors.ts";
import { booleanParam, filtersParam, integerParam, textParam } from "../http/query.ts";
import type { Call, Reply, Route } from "../http/route.ts";
import { scopeOf } from "../images/catalog.ts";
import { qualifiedName } from "../images/names.ts";
import { pullCredentials } from "../images/registry-auth.ts";
import { loadAddresses } from "./addresses.ts";
import { fileRoutes } from "./file-routes.ts";
import { configStore, secretStore } from "./file-stores.ts";
import { checkVersion, findByReference, matchesPrefixes } from "./find.ts";
import { sendLogs } from "./logs.ts";
import { membershipRoutes } from "./membership.ts";
import type { Service, SwarmTask } from "./model.ts";
import { getNodes, inspectNode, listNodes } from "./nodes.ts";
import { withDefaults } from "./spec/defaults.ts";
import { modeNameOf } from "./spec/mode.ts";
import { parseSpec } from "./spec/parse.ts";
import type { ServiceSpec } from "./spec/types.ts";
import { tasksOf } from "./tasks.ts";
import { serviceStatusOf, serviceView, taskView } from "./views.ts";

const ok = (body: unknown): Reply => ({ status: 200, body });

export const swarmRoutes: readonly Route[] = [
  { method: "GET", path: "/services", access: "view", handle: listServices },
  { method: "POST", path: "/services/create", access: "change", addsData: true, handle: createService },
  { method: "GET", path: "/services/:id", access: "view", handle: inspectService },
  { method: "POST", path: "/services/:id/update", access: "change", handle: updateService },
  { method: "DELETE", path: "/services/:id", access: "change", handle: removeService },
  {
    method: "GET",
    path: "/services/:id/logs",
    access: "change",
    handle: (call) => sendLogs(call, findService(call)),
  },
  { method: "GET", path: "/tasks", access: "view", handle: listTasks },
  { method: "GET", path: "/tasks/:id", access: "view", handle: inspectTask },
  { method: "GET", path: "/tasks/:id/logs", access: "change", handle: taskLogs },
  { method: "GET", path: "/nodes", access: "view", handle: getNodes },
  { method: "GET", path: "/nodes/:id", access: "view", handle: inspectNode },
  ...fileRoutes(secretStore),
  ...fileRoutes(configStore),
  ...membershipRoutes,
];

function visibleServices({ engine, caller }: Call): readonly Service[] {
  return engine.services
    .list(caller.namespace)
    .filter(({ appId }) => caller.rights?.mayView(appId) !== false);
}

function findService(call: Call): Service {
  return findByReference("service", visibleServices(call), call.params.id ?? "");
}

/** Some changes touch only the record and the ports, so the services' API does not see them. */
function findServiceToChange(call: Call): Service {
  const service = findService(call);
  const rejection = call.caller.rights?.checkChange(service.appId);
  if (rejection !== undefined) throw new EngineError(rejection.status, rejection.body.message);
  return service;
}

function findTask(call: Call): SwarmTask {
  return findByReference("task", visibleServices(call).flatMap(tasksOf), call.params.id ?? "");
}

async function inspectService(call: Call): Promise<Reply> {
  const service = findService(call);
  const spec = booleanParam(call.query, "insertDefaults") ? withDefaults(service.spec) : service.spec;
  return ok(serviceView(call.caller, { ...service, spec }, await loadAddresses(call, [service])));
}

async function inspectTask(call: Call): Promise<Reply> {
  const { engine, caller } = call;
  return ok(taskView(caller, findTask(call), await engine.networks.list(caller.namespace)));
}

async function listServices(call: Call): Promise<Reply> {
  const filters = filtersParam(call.query, ["id", "name", "label", "mode", "runtime"]);
  const hasStatus = booleanParam(call.query, "status");
  const services = visibleServices(call).filter(
    (service) =>
      matchesPrefixes(filters, service) &&
      filters.matchesLabels(service.spec.Labels) &&
      filters.matches("runtime", (runtime) => runtime === "container") &&
      filters.matches("mode", (mode) => mode === modeNameOf(service.spec)),
  );
  const addresses = await loadAddresses(call, services);
  return ok(
    services.map((service) => ({
      ...serviceView(call.caller, service, addresses),
      ServiceStatus: hasStatus ? serviceStatusOf(service) : undefined,
    })),
  );
}

async function readSpec(
  call: Call,
  defaultName: string,
  warn: (warning: string) => void,
): Promise<ServiceSpec> {
  const { engine, caller } = call;
  const { namespace } = caller;
  const spec = await parseSpec(await call.json(), {
    networks: engine.networks,
    namespace,
    defaultName,
    warn,
  });
  // Agents get a private image from the cluster, which does not keep the credentials.
  const image = qualifiedName(spec.TaskTemplate.ContainerSpec.Image);
  const credentials = pullCredentials(call.request, image);
  if (credentials.dockerConfig !== undefined)
    await engine.images.client.pull(image, { ...scopeOf(call), ...credentials }).catch((error: unknown) => {
      warn(`cannot pull ${image} with the client's credentials: ${errorMessage(error)}`);
    });
  return spec;
}

async function createService(call: Call): Promise<Reply> {
  const { engine, caller } = call;
  const Warnings: string[] = [];
  const warn = (warning: string) => void Warnings.push(warning);
  const spec = await readSpec(call, `service-${engine.random.uint32().toString(36)}`, warn);
  return {
    status: 201,
    body: { ID: await engine.services.create({ caller, warn, warnings: Warnings }, spec), Warnings },
  };
}

async function updateService(call: Call): Promise<Reply> {
  const { engine, caller, query } = call;
  const Warnings: string[] = [];
  const warn = (warning: string) => void Warnings.push(warning);
  const service = findServiceToChange(call);
  checkVersion(service.index, integerParam(query, "version"));
  const rollback = textParam(query, "rollback") ?? "none";
  if (rollback === "previous")
    await engine.services.rollBack({ caller, warn }, service, "manually requested rollback");
  else if (rollback !== "none") throw invalid(`unrecognized rollback option ${rollback}`);
  else await engine.services.update({ caller, warn }, service, await readSpec(call, service.name, warn));
  return ok({ Warnings });
}

async function removeService(call: Call): Promise<Reply> {
  await call.engine.services.remove(call.caller, findServiceToChange(call));
  return { status: 200 };
}

async function listTasks(call: Call): Promise<Reply> {
  const accepted = ["id", "name", "label", "service", "node", "desired-state", "runtime", "_up-to-date"];
  const filters = filtersParam(call.query, accepted);
  const services = visibleServices(call);
  const nodes = filters.values("node").length === 0 ? [] : await listNodes(call.engine);
  const tasks = services
    .filter((service) =>
      filters.matches("service", (each) => findByReference("service", services, each) === service),
    )
    .filter(({ spec }) => filters.matchesLabels(spec.Labels))
    .flatMap(tasksOf)
    .filter(
      (task) =>
        matchesPrefixes(filters, task) &&
        filters.matches("node", (node) => findByReference("node", nodes, node).id === task.agentId) &&
        filters.matches("desired-state", (state) => state === task.desiredState) &&
        filters.matches("runtime", (runtime) => runtime === "container") &&
        filters.matches("_up-to-date", () => task.isUpToDate),
    );
  const networks = await call.engine.networks.list(call.caller.namespace);
  return ok(tasks.map((task) => taskView(call.caller, task, networks)));
}

function taskLogs(call: Call): Promise<undefined> {
  const { service, id } = findTask(call);
  return sendLogs(call, service, id);
}
