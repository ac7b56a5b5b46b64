// Derives the permissions and authorization subjects that an operator API request requires.
import { type AclObject, actionsOf, type Permission } from "../../access/actions.ts";
import type { AuthorizationRequest } from "../../access/gate.ts";
import { hasFlag } from "../../contract/container-options/docker-values.ts";
import type { AgentCall, ContainerID } from "../../contract/types.ts";
import { execParameters } from "../container-spec/taskless-spec.ts";
import type { AgentState } from "../views/agent-state.ts";
import { isStandalone } from "../views/agent-state.ts";
import { containerSubject } from "./subjects.ts";

interface PermissionSpec {
  readonly needs: readonly Permission[];
  readonly filtersResponse?: true;
}

/** These permissions are checked when a file is opened, because only then is its owner known. */
const PER_FILE_PERMISSIONS: ReadonlySet<Permission> = new Set(["access_sandboxes", "access_mesos_logs"]);

export function permissionsForCall(
  { needs, filtersResponse }: PermissionSpec,
  call: AgentCall,
  agentState: AgentState,
): readonly AuthorizationRequest[] {
  if (filtersResponse === true) return [];
  const required = needs.filter((permission) => !PER_FILE_PERMISSIONS.has(permission));
  const container = targetContainer(call);
  if (container === undefined) return required.map((permission) => ({ permission, object: {} }));
  const { subject, standalone } = subjectOf(container, agentState);
  const applicable = required.filter(
    (permission) => required.length === 1 || permission.includes("standalone") === standalone,
  );
  const runsAs = launchUser(call);
  return applicable.flatMap((permission) =>
    actionsOf(permission).map((action) => {
      const isRunAs = action.endsWith("_as_user") || action === "launch_standalone_containers";
      return {
        permission: action,
        object: isRunAs && runsAs !== undefined ? { ...subject, user: runsAs } : subject,
      };
    }),
  );
}

export function permissionsForPath({
  path,
  needs,
  filtersResponse,
}: PermissionSpec & { readonly path: string }): readonly AuthorizationRequest[] {
  const required = needs.filter((permission) => !PER_FILE_PERMISSIONS.has(permission));
  // For a filtered list, only access to the endpoint is checked here. Its items are authorized one by one.
  const endpointPermissions =
    filtersResponse === true ? required.filter((permission) => permission === "get_endpoints") : required;
  return endpointPermissions.map((permission) => ({
    permission,
    object: permission === "get_endpoints" ? { path } : {},
  }));
}

/**
 * Whether the call launches a container as a different user than its parent. The parent's processes hold the executor's
 * token and must not be able to become root with it. A parent that runs as root may choose any user.
 */
export function requestsOtherUser(call: AgentCall, agentState: AgentState): boolean {
  const requestedUser = launchUser(call);
  const containerId = targetContainer(call);
  if (requestedUser === undefined || containerId === undefined) return false;
  const { user = "root" } = subjectOf(containerId, agentState).subject;
  return user !== "root" && user !== requestedUser;
}

export function requestsPrivilegedExec(call: AgentCall): boolean {
  return hasFlag(execParameters(launchOf(call)?.container), "privileged");
}

function launchOf(call: AgentCall) {
  return call.launch_container ?? call.launch_nested_container ?? call.launch_nested_container_session;
}

/** Returns the user that the call requests; undefined means the parent's user, or the agent's. */
function launchUser(call: AgentCall): string | undefined {
  return launchOf(call)?.command?.user;
}

/** Returns the container that the call targets. */
function targetContainer(call: AgentCall): ContainerID | undefined {
  const parts = [
    call.launch_container ?? call.wait_container ?? call.kill_container ?? call.remove_container,
    call.launch_nested_container ?? call.wait_nested_container,
    call.kill_nested_container ?? call.remove_nested_container,
    call.launch_nested_container_session,
    call.attach_container_input ?? call.attach_container_output,
  ];
  return parts.find((part) => part !== undefined)?.container_id;
}

/** A container has the same owner as its root container. */
function subjectOf(
  id: ContainerID,
  agentState: AgentState,
): { readonly subject: AclObject; readonly standalone: boolean } {
  const outermost = rootContainerName(id);
  const all = [...agentState.containers.values()];
  const container = all.find(
    (candidate) =>
      candidate.parent === undefined && [candidate.containerId, candidate.name].includes(outermost),
  );
  if (container === undefined) return { subject: { id: outermost }, standalone: id.parent === undefined };
  return { subject: containerSubject(agentState, container), standalone: isStandalone(container) };
}

function rootContainerName({ value, parent }: ContainerID): string {
  return parent === undefined ? value : rootContainerName(parent);
}
