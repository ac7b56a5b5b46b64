// Builds the TaskInfo of an app from the resources allocated to it.

import type { CommandInfo, ExecutorInfo, Resource, TaskInfo } from "../../../../contract/types.ts";
import { hostNameOf } from "../../../shared/definitions/paths.ts";
import { identityOfService, withNetworkIdentity } from "../../../shared/placement/networks.ts";
import { commandInfoOf } from "../../../shared/tasks/command.ts";
import { containerInfoOf } from "../../../shared/tasks/container.ts";
import { killPolicyOf } from "../../../shared/tasks/kill-policy.ts";
import { omitUndefined } from "../../../shared/tasks/omit-undefined.ts";
import { checksOn } from "../../checks/delegation.ts";
import { memberPathOf } from "../../definitions/members.ts";
import type { AppDefinition, ResourceLimits } from "../../definitions/types.ts";
import { hasCustomExecutor } from "../resources/requests.ts";
import { checkOfApp, healthCheckOfApp } from "./checks.ts";
import { discoveryOf } from "./discovery.ts";
import { environmentOfApp } from "./environment.ts";
import { applyImagePolicy } from "./image-policy.ts";
import { taskLabelsOf } from "./labels.ts";
import { type Grant, type Launch, launch } from "./launch.ts";
import { withMemberName, withMemberVariables } from "./member.ts";
import { APP_CONTAINER, taskIdOf } from "./task-id.ts";
import { withTemplatesFilled } from "./templates.ts";

export function launchApp(definition: AppDefinition, grant: Grant): Launch {
  const { offer, request, hostPorts, secretOf } = grant;
  const { member } = request.instance;
  const { ports, healthChecks, check } = checksOn(request.spec, grant.place);
  const id = taskIdOf(request.instance, APP_CONTAINER);
  const filled = withTemplatesFilled(definition, { ...grant.place, taskId: id, slot: member?.number });
  const app = withMemberVariables(filled, member);
  const published = { ports, hostPorts };
  const info = containerInfoOf(app, id, published, secretOf);
  const container = withMemberName(
    withNetworkIdentity(info, identityOfService(app.id, app.labels), grant.place),
    app.id,
    member,
  );
  const context = { taskId: id, host: offer.hostname, ...published, random: request.random, secretOf };
  const command = commandInfoOf(app, environmentOfApp(app, context));
  const [taskResources = [], executorResources = []] = grant.resources;
  const task: TaskInfo = {
    name: hostNameOf(member === undefined ? app.id : memberPathOf(app.id, member.number)),
    task_id: { value: id },
    agent_id: offer.agent_id,
    resources: [...taskResources, ...grant.ports, ...grant.volumes],
    ...(hasCustomExecutor(app)
      ? { executor: executorOf(app, id, command, container, executorResources) }
      : { command, ...omitUndefined({ container }) }),
    discovery: discoveryOf(app.id, app.networks, ports, hostPorts),
    ...taskLabelsOf(request, app.labels),
    ...killPolicyOf(app.taskKillGracePeriodSeconds),
    ...limitsOf(app.resourceLimits),
    ...omitUndefined({
      health_check: healthCheckOfApp(healthChecks, published),
      check: check === undefined ? undefined : checkOfApp(check, published),
    }),
  };
  return {
    operation: launch(applyImagePolicy(request.spec, task)),
    tasks: { [APP_CONTAINER]: { id, hostPorts } },
  };
}

/** Builds a custom executor: a program in the sandbox that receives the command as its arguments. */
function executorOf(
  { executor, cmd, args = [] }: AppDefinition,
  taskId: string,
  command: CommandInfo,
  container: TaskInfo["container"],
  resources: readonly Resource[],
): ExecutorInfo {
  const path = `'${executor.replaceAll("'", "'\\''")}'`;
  const { arguments: _, ...rest } = command;
  const value = `chmod ug+rx ${path} && exec ${path} ${cmd ?? args.join(" ")}`;
  return {
    type: "CUSTOM",
    executor_id: { value: `marathon-${taskId}` },
    command: { ...rest, shell: true, value },
    ...omitUndefined({ container }),
    ...(resources.length === 0 ? {} : { resources }),
  };
}

export function limitsOf({ cpus, mem }: ResourceLimits = {}): Pick<TaskInfo, "limits"> {
  const limits = Object.entries(omitUndefined({ cpus, mem })).map(
    ([name, limit]) => [name, { value: limit === "unlimited" ? Number.POSITIVE_INFINITY : limit }] as const,
  );
  return limits.length === 0 ? {} : { limits: Object.fromEntries(limits) };
}
