// Derives the permissions and authorization subjects that an operator API request requires.
import { actionsOf, type Permission, type Subject } from "../../access/actions.ts";
import type { Need } from "../../access/gate.ts";
import { executorSubject } from "../../access/workloads.ts";
import type { AgentCall, ContainerID } from "../../contract/types.ts";
import type { AgentFacts } from "../views/facts.ts";
import { isStandalone } from "../views/facts.ts";
import { frameworkSubject } from "./entrance.ts";

interface Row {
  readonly needs: readonly Permission[];
  readonly hides?: true;
}

/** These permissions are checked when a file is opened, because only then is its owner known. */
const BY_FILE: ReadonlySet<Permission> = new Set(["access_sandboxes", "access_mesos_logs"]);

export function needsOf({ needs, hides }: Row, call: AgentCall, facts: AgentFacts): readonly Need[] {
  if (hides === true) return [];
  const asked = needs.filter((permission) => !BY_FILE.has(permission));
  const container = containerIn(call);
  if (container === undefined) return asked.map((permission) => ({ permission, subject: {} }));
  const { subject, isAlone } = subjectOf(container, facts);
  const meant = asked.filter(
    (permission) => asked.length === 1 || permission.includes("standalone") === isAlone,
  );
  const runsAs = userIn(call);
  return meant.flatMap((permission) =>
    actionsOf(permission).map((action) => {
      const isRunAs = action.endsWith("_as_user") || action === "launch_standalone_containers";
      return {
        permission: action,
        subject: isRunAs && runsAs !== undefined ? { ...subject, user: runsAs } : subject,
      };
    }),
  );
}

export function needsOfPath({ path, needs, hides }: Row & { readonly path: string }): readonly Need[] {
  const asked = needs.filter((permission) => !BY_FILE.has(permission));
  // For a filtered list, only access to the endpoint is checked here. Its items are authorized one by one.
  const whole = hides === true ? asked.filter((permission) => permission === "get_endpoints") : asked;
  return whole.map((permission) => ({ permission, subject: permission === "get_endpoints" ? { path } : {} }));
}

/**
 * Whether the call launches a container as a different user than its parent. The parent's processes hold the executor's
 * token and must not be able to become root with it. A parent that runs as root may choose any user.
 */
export function wantsOtherUser(call: AgentCall, facts: AgentFacts): boolean {
  const wanted = userIn(call);
  const around = containerIn(call);
  if (wanted === undefined || around === undefined) return false;
  const { user = "root" } = subjectOf(around, facts).subject;
  return user !== "root" && user !== wanted;
}

/** Returns the user that the call requests; undefined means the parent's user, or the agent's. */
function userIn(call: AgentCall): string | undefined {
  const launch =
    call.launch_container ?? call.launch_nested_container ?? call.launch_nested_container_session;
  return launch?.command?.user;
}

/** Returns the container that the call targets. */
function containerIn(call: AgentCall): ContainerID | undefined {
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
  { ...facts }: AgentFacts,
): { readonly subject: Subject; readonly isAlone: boolean } {
  const outermost = outermostOf(id);
  const all = [...facts.containers.values()];
  const container = all.find(
    (each) => each.parent === undefined && [each.containerId, each.name].includes(outermost),
  );
  if (container === undefined) return { subject: { id: outermost }, isAlone: id.parent === undefined };
  const { containerId, frameworkId, spec } = container;
  const subject = {
    ...executorSubject(frameworkSubject(facts, frameworkId) ?? {}, executorIdIn(container.sandbox)),
    ...(spec.user === undefined ? {} : { user: spec.user }),
    id: containerId,
  };
  return { subject, isAlone: isStandalone(container) };
}

function executorIdIn(sandbox: string): string {
  return /\/executors\/([^/]+)/.exec(sandbox)?.[1] ?? "";
}

function outermostOf({ value, parent }: ContainerID): string {
  return parent === undefined ? value : outermostOf(parent);
}
