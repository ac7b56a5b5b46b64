// Authorizes the operations of an ACCEPT. An unauthorized task or operation fails individually with a status update,
// and the rest of the call proceeds.

import { taskUser } from "../../access/task-user.ts";
import { inRole } from "../../access/workloads.ts";
import type { RequiredPermission } from "../../contract/auth/permissions.ts";
import type { ExecutorInfo, MasterCall, OfferOperation, TaskInfo } from "../../contract/types.ts";
import { launchedWorkload } from "../../contract/workload-policy/check-task.ts";
import type { Accept, Operation } from "../../state/commands.ts";
import type { ClusterState, FrameworkSpec } from "../../state/model.ts";
import { findNamedVolume, NAMED_VOLUMES_ROLE } from "../../state/named-volumes/model.ts";
import type { VolumeSpec } from "../../state/named-volumes/types.ts";
import { CALL_AUTHORIZATIONS } from "../operator/authorization.ts";
import type { PolicyCheck } from "./workload-policy.ts";

/** Returns the reason for the denial, or null if all requests are authorized. */
export type Authorize = (requests: readonly RequiredPermission[]) => string | null;

export interface AcceptAuthorizer {
  readonly checkPermissions: Authorize;
  /** Null if the offers' role belongs to no namespace. */
  readonly policy: PolicyCheck | null;
  /** Returns why the secrets that these messages refer to may not be used, or null if they may. */
  readonly checkSecrets: (launched: readonly unknown[]) => string | null;
}

/** @param wire the operations of the call that the command was built from */
export function authorizeAccept(
  accept: Accept,
  wire: readonly OfferOperation[],
  framework: FrameworkSpec,
  state: ClusterState,
  authorizer: AcceptAuthorizer,
): Accept {
  // Drops the operations that the command skipped, so that the indexes match.
  const submitted = wire.filter(
    ({ type = "UNKNOWN", launch_group }) =>
      type !== "UNKNOWN" && (type !== "LAUNCH_GROUP" || launch_group !== undefined),
  );
  // An ACCEPT fails as a whole unless its offers are valid and have one role.
  const role = accept.offerIds.flatMap((id) => state.offers.get(id)?.role ?? [])[0] ?? framework.roles[0];
  const inOfferedRole: AcceptAuthorizer = {
    ...authorizer,
    checkPermissions: (requests) =>
      authorizer.checkPermissions(
        requests.map((each) =>
          each.permission === "run_tasks" ? { ...each, object: inRole(each.object, role) } : each,
        ),
      ),
  };
  const operations = accept.operations.map((operation, i) => {
    const wireOperation = submitted[i];
    return wireOperation === undefined
      ? operation
      : authorizeOperation(operation, wireOperation, framework, state, inOfferedRole);
  });
  return { ...accept, operations };
}

function authorizeOperation(
  operation: Operation,
  wireOperation: OfferOperation,
  framework: FrameworkSpec,
  state: ClusterState,
  authorizer: AcceptAuthorizer,
): Operation {
  const { policy } = authorizer;
  const authorizeTask = (task: TaskInfo | undefined, executor = task?.executor): string | null =>
    authorizer.checkPermissions([runTaskRequest(task, executor, framework, policy?.hasUnixUsers)]) ??
    authorizer.checkSecrets([task, executor]);
  const owner = framework.principal ?? "";
  const newVolume = { role: NAMED_VOLUMES_ROLE, ...(policy === null ? {} : { namespace: policy.namespace }) };
  const authorizeVolumes = (volumes: readonly VolumeSpec[] = []): string | null =>
    volumes.some(({ name }) => findNamedVolume(state, { owner, name }) === undefined)
      ? authorizer.checkPermissions([{ permission: "create_volumes", object: newVolume }])
      : null;
  switch (operation.kind) {
    case "launch": {
      const infos = wireOperation.launch?.task_infos ?? [];
      const tasks = operation.tasks.map((task, i) => {
        if (task.invalid !== null) return task;
        const refusal =
          forbidden(authorizeTask(infos[i]) ?? authorizeVolumes(task.volumes)) ??
          againstPolicy(policy?.check(infos.slice(i, i + 1), infos[i]?.executor));
        return refusal === null ? task : { ...task, ...refusal };
      });
      return { ...operation, tasks };
    }
    case "launch-group": {
      const { task_group, executor } = wireOperation.launch_group ?? {};
      const denials = (task_group?.tasks ?? []).map(
        (task, i) => authorizeTask(task, executor) ?? authorizeVolumes(operation.tasks[i]?.volumes),
      );
      if (operation.invalid !== null) return operation;
      const refusal =
        forbidden(denials.find((each) => each !== null)) ??
        againstPolicy(policy?.check(task_group?.tasks ?? [], executor));
      return { ...operation, ...refusal };
    }
    case "convert":
      return operation.invalid === null
        ? { ...operation, invalid: authorizer.checkPermissions(conversionRequests(wireOperation, state)) }
        : operation;
    case "unsupported":
      return operation;
  }
}

function forbidden(denial: string | null = null) {
  return denial === null ? null : ({ invalid: denial, isForbidden: true } as const);
}

function againstPolicy(violation: string | null = null) {
  return violation === null
    ? null
    : ({ invalid: violation, isForbidden: true, cause: "workload-policy" } as const);
}

export function runTaskRequest(
  task: TaskInfo | undefined,
  executor: ExecutorInfo | undefined,
  { user, principal }: FrameworkSpec,
  hasUnixUsers = false,
): RequiredPermission {
  const { parameters } = (task?.container ?? executor?.container)?.docker ?? {};
  const effectiveUser = taskUser(task?.command?.user ?? executor?.command?.user ?? user, parameters);
  return {
    permission: "run_tasks",
    object: {
      user: effectiveUser,
      ...(hasUnixUsers && { boundUser: launchedWorkload(task ?? {}, executor, user).user ?? "" }),
      ...(principal === null ? {} : { principal }),
    },
  };
}

/** Requires the same permissions as the equivalent operator call. */
function conversionRequests(
  wireOperation: OfferOperation,
  state: ClusterState,
): readonly RequiredPermission[] {
  const call = equivalentCall(wireOperation);
  return call === null ? [] : (CALL_AUTHORIZATIONS[call.type]?.(call, state) ?? []);
}

const NO_AGENT = { agent_id: { value: "" } };

type EquivalentCall = MasterCall & { readonly type: keyof typeof CALL_AUTHORIZATIONS };

/**
 * Selects the payload by the operation's type. Other payloads are never executed, so authorizing one of them would
 * bypass the check.
 */
function equivalentCall(operation: OfferOperation): EquivalentCall | null {
  const { type, reserve, unreserve, create, destroy, grow_volume, shrink_volume } = operation;
  switch (type) {
    case "RESERVE":
      return reserve === undefined
        ? null
        : { type: "RESERVE_RESOURCES", reserve_resources: { ...NO_AGENT, ...reserve } };
    case "UNRESERVE":
      return unreserve === undefined
        ? null
        : { type: "UNRESERVE_RESOURCES", unreserve_resources: { ...NO_AGENT, ...unreserve } };
    case "CREATE":
      return create === undefined
        ? null
        : { type: "CREATE_VOLUMES", create_volumes: { ...NO_AGENT, ...create } };
    case "DESTROY":
      return destroy === undefined
        ? null
        : { type: "DESTROY_VOLUMES", destroy_volumes: { ...NO_AGENT, ...destroy } };
    case "GROW_VOLUME":
      return grow_volume === undefined
        ? null
        : { type: "GROW_VOLUME", grow_volume: { ...NO_AGENT, ...grow_volume } };
    case "SHRINK_VOLUME":
      return shrink_volume === undefined
        ? null
        : { type: "SHRINK_VOLUME", shrink_volume: { ...NO_AGENT, ...shrink_volume } };
    default:
      return null;
  }
}
