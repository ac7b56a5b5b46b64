// Lets the routes of containers find the containers of tasks too.
import { checkSpecPolicy } from "../../../services/public.ts";
import type { Engine } from "../../engine.ts";
import { EngineError, hasStatus, invalid } from "../../http/errors.ts";
import type { Call } from "../../http/route.ts";
import type { Container } from "../../model.ts";
import type { TaskContainer } from "../model.ts";

export function isTask(container: Container): container is TaskContainer {
  return "service" in container;
}

export function getContainerOrTask({ containers, tasks }: Engine, id: string): Container | undefined {
  return containers.get(id) ?? tasks.get(id);
}

export async function visibleTasks({ engine, caller }: Call): Promise<readonly TaskContainer[]> {
  const tasks = await engine.tasks.list(caller.namespace);
  return tasks.filter(({ service }) => caller.rights?.mayView(service.app.id) !== false);
}

/** Finds the container of the path's `id`. Rejects with 404, or with 403 if the caller lacks the access to its service. */
export async function findContainerOrTask(call: Call, access: "view" | "change"): Promise<Container> {
  const { engine, caller, params } = call;
  try {
    return engine.containers.find(caller.namespace, params.id ?? "");
  } catch (error) {
    const task = hasStatus(error, 404) ? matchTask(await visibleTasks(call), params.id ?? "") : undefined;
    if (task === undefined) throw error;
    const rejection = access === "change" ? caller.rights?.checkChange(task.service.app.id) : undefined;
    if (rejection !== undefined) throw new EngineError(rejection.status, rejection.body.message);
    return task;
  }
}

/** For the routes that do not apply to tasks. */
export async function findPlainContainer(call: Call): Promise<Container> {
  const container = await findContainerOrTask(call, "view");
  if (isTask(container)) throw notForTasks(container);
  return container;
}

export function notForTasks({ name, service }: TaskContainer): EngineError {
  const advice = `use docker service update, scale or rm on ${service.name}`;
  return new EngineError(
    409,
    `the request is not supported for ${name}, which is a service's task: ${advice}`,
  );
}

/** As for a container, only a task that the current policy would allow can be entered. Its app may differ from the spec. */
export function authorizeEntry({ namespaces }: Engine, container: Container): void {
  if (!isTask(container)) return;
  const violation = checkSpecPolicy({ kind: "app", definition: container.service.app }, namespaces.current);
  if (violation !== undefined) throw new EngineError(403, violation.error);
}

function matchTask(tasks: readonly TaskContainer[], reference: string): TaskContainer | undefined {
  const name = reference.replace(/^\//, "");
  const [match, other] = tasks.filter(
    (each) => each.name === name || (name !== "" && each.id.startsWith(name)),
  );
  if (other !== undefined) throw invalid(`multiple IDs found with provided prefix: ${reference}`);
  return match;
}
