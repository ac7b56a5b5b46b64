// Checks that the user may launch a container, and that the namespace's workload policy allows it.
import { taskUser } from "../../../contract/auth/service-rules.ts";
import { TIME_LIMIT_LABEL } from "../../../contract/batch-tasks.ts";
import { labelError } from "../../../contract/labels.ts";
import { FORWARD_LOGS_LABEL } from "../../../contract/task-logs.ts";
import { checkTaskPolicy } from "../../../contract/workload-policy/check-task.ts";
import { requestingMemory } from "../../../contract/workload-policy/maxima.ts";
import type { Denial, PolicyViolation } from "../../../contract/workload-policy/violation.ts";
import type { EngineBase } from "../engine.ts";
import type { Caller } from "../http/caller.ts";
import { EngineError, invalid } from "../http/errors.ts";
import type { Container } from "../model.ts";
import { authorizeSocket } from "../socket/mounts.ts";
import { explainDenials, isClientPath } from "./bind-advice.ts";
import type { Warn } from "./request/decode.ts";
import { type Launchable, mountedVolumes, requestsOf, taskOf } from "./task.ts";

type Lister = { list(namespace: string): readonly Container[] };

/**
 * Rejects with 403 if the user's permissions or the workload policy rule the container out.
 * @param containers if given, the refusal also names the rules that the rest of the Compose project lacks
 */
export async function authorizeLaunch(
  engine: EngineBase,
  caller: Caller,
  container: Launchable,
  containers?: Lister,
): Promise<void> {
  await authorizeUser(caller, container);
  const violation = await currentViolation(engine, container);
  if (violation !== null) throw refusal(engine, container, violation, projectOf(container, containers));
}

/**
 * Like `authorizeLaunch`, but leaves the rules of a new Compose project to the start. Compose stops at its first error, and
 * creates all containers before it starts one, so only then are all missing rules known. Once a container of the project
 * has run, Compose could remove it for a replacement that cannot start.
 */
export async function authorizeCreate(
  engine: EngineBase & { readonly containers: Lister },
  caller: Caller,
  container: Launchable,
  warn: Warn,
): Promise<void> {
  for (const name of [TIME_LIMIT_LABEL, FORWARD_LOGS_LABEL]) {
    const text = container.definition.config.Labels[name];
    const error = text === undefined ? undefined : labelError(name, text, "container");
    if (error !== undefined) throw invalid(`the label ${name} ${error}`);
  }
  await authorizeUser(caller, container);
  const violation = await currentViolation(engine, container);
  if (violation === null) return;
  const { denials } = violation;
  const project = projectOf(container, engine.containers);
  const isNewProject =
    composeLabel(container, "oneoff") === "False" && project.every(({ status }) => status === "created");
  // Compose would keep a container whose files were not uploaded.
  if (!isNewProject || denials.length === 0 || denials.some(isClientPath))
    throw refusal(engine, container, violation, project);
  const rules = [...new Set(denials.map(({ rule }) => rule))].join(", ");
  warn(`The container cannot start until the namespace's workload policy allows more (${rules})`);
}

async function authorizeUser(caller: Caller, container: Launchable): Promise<void> {
  const { rights } = caller;
  if (container.definition.mounts.some(({ options }) => options?.isApiSocket)) await authorizeSocket(caller);
  const requirements = {
    users: [taskUser(container.definition.config.User || "root")],
    secrets: [],
    volumes: mountedVolumes(container).map(({ name }) => name),
  };
  await rights?.loadUserVerdicts(requirements);
  const rejection = rights?.checkLaunch(requirements);
  if (rejection !== undefined) throw new EngineError(rejection.status, rejection.body.message);
}

async function currentViolation(engine: EngineBase, container: Launchable): Promise<PolicyViolation | null> {
  if (policyViolation(engine, container) === null) return null;
  // An operator may have relaxed the policy a moment ago.
  await engine.namespaces.refresh();
  return policyViolation(engine, container);
}

function policyViolation({ namespaces }: EngineBase, container: Launchable): PolicyViolation | null {
  const policy = namespaces.current.policies.get(container.namespace);
  if (policy === undefined) return null;
  const task = taskOf(container, { taskId: container.id, isLayerOnly: false, hasLayer: false });
  return checkTaskPolicy(
    { name: container.namespace, policy },
    requestingMemory(task, requestsOf(container).mem),
    undefined,
    "root",
  );
}

function refusal(
  engine: EngineBase,
  container: Launchable,
  { message, denials }: PolicyViolation,
  project: readonly Container[],
): EngineError {
  if (denials.length === 0) return new EngineError(403, message);
  // Another user must not add rules to the command that this one passes to an operator.
  const others = project
    .filter((each) => each.createdBy === container.createdBy && each.status !== "running")
    .filter((each) => composeLabel(each, "service") !== composeLabel(container, "service"))
    .flatMap((each) => withService(each, policyViolation(engine, each)?.denials ?? []))
    .filter((denial) => !isClientPath(denial));
  const all = others.length === 0 ? denials : [...withService(container, denials), ...others];
  return new EngineError(403, explainDenials(container.namespace, all, container.definition));
}

function withService(container: Launchable, denials: readonly Denial[]): readonly Denial[] {
  const service = composeLabel(container, "service") ?? container.name;
  return denials.map((denial) => ({ ...denial, what: `${denial.what} for the service ${service}` }));
}

function projectOf(container: Launchable, containers: Lister | undefined): readonly Container[] {
  const project = composeLabel(container, "project");
  if (project === undefined || containers === undefined) return [];
  return containers.list(container.namespace).filter((each) => composeLabel(each, "project") === project);
}

function composeLabel({ definition }: Launchable, name: string): string | undefined {
  return definition.config.Labels[`com.docker.compose.${name}`];
}
