// Operation feedback: acknowledgement, retries and reconciliation. The event that changes the agent's resources also
// completes the operation, so an operation is only ever reported as finished or rejected.

import type { AgentId, Millis } from "../../../kernel/ids.ts";
import type { CommandOf } from "../../commands.ts";
import type { Effect, FrameworkEvent } from "../../effects.ts";
import type { Event } from "../../events.ts";
import {
  OPERATION_RETRIES_MAX,
  OPERATION_RETRY_MS_MAX,
  OPERATION_RETRY_MS_MIN,
  OPERATIONS_MAX,
  OPERATIONS_PER_FRAMEWORK_MAX,
  RECONCILED_OPERATIONS_MAX,
} from "../../limits.ts";
import { after, frameworkOf, isConnected } from "../../lookups.ts";
import type { ClusterState, FinishedOperation, Framework } from "../../model.ts";
import { numberOfStatus } from "../../operation-uuids.ts";
import { accepted, type Decision, dropped, responded } from "../decision.ts";

/** Ignores an acknowledgement for an operation that is not pending, as Mesos does. */
export function decideAcknowledgeOperation(
  state: ClusterState,
  { frameworkId, operationId, uuid }: CommandOf<"acknowledge-operation">,
): Decision {
  const number = numberOfStatus(uuid);
  const known = number === null ? undefined : state.operations.get(number);
  if (number === null || known?.frameworkId !== frameworkId || known.operationId !== operationId) {
    return dropped();
  }
  return accepted([{ kind: "OperationAcknowledged", frameworkId, operationId, number }]);
}

export function decideReconcileOperations(
  state: ClusterState,
  { frameworkId, operations }: CommandOf<"reconcile-operations">,
): Decision {
  const framework = frameworkOf(state, frameworkId);
  const own = [...operationsOf(state, framework)];
  if (operations.length === 0) return responded(own.map((operation) => finishedEffect(framework, operation)));
  const byId = new Map(own.map((operation) => [operation.operationId, operation]));
  const requested = operations.slice(0, RECONCILED_OPERATIONS_MAX);
  return responded(
    requested.map(({ operationId, agentId }) => {
      const known = byId.get(operationId);
      return known === undefined
        ? unknownEffect(state, framework, operationId, agentId)
        : finishedEffect(framework, known);
    }),
  );
}

/**
 * Returns an error if `more` operations would exceed a feedback limit, or null.
 * @param unacknowledged the framework's current number of unacknowledged operations
 */
export function checkFeedbackLimits(
  state: ClusterState,
  unacknowledged: number,
  additional: number,
): string | null {
  if (state.operations.size + additional > OPERATIONS_MAX)
    return `${OPERATIONS_MAX} operations are unacknowledged (OPERATIONS_MAX)`;
  return unacknowledged + additional > OPERATIONS_PER_FRAMEWORK_MAX
    ? `${OPERATIONS_PER_FRAMEWORK_MAX} operations of the framework are unacknowledged (OPERATIONS_PER_FRAMEWORK_MAX)`
    : null;
}

/** Returns an event for the statuses that are due for a retry, at most OPERATION_RETRIES_MAX. */
export function operationsDue(state: ClusterState, now: Millis): readonly Event[] {
  const operations = [];
  for (const { number, frameworkId, told: retry } of state.operations.values()) {
    if (retry.againAt > now || !isConnected(state.frameworks.get(frameworkId))) continue;
    const waitMs = Math.min(retry.waitMs * 2, OPERATION_RETRY_MS_MAX);
    operations.push({ number, againAt: after(now, waitMs), waitMs });
    if (operations.length === OPERATION_RETRIES_MAX) break;
  }
  return operations.length === 0 ? [] : [{ kind: "OperationsTold", operations }];
}

/** Returns the first retry schedule for a status that is sent now. */
export function firstRetry(now: Millis): { readonly againAt: Millis; readonly waitMs: number } {
  return { againAt: after(now, OPERATION_RETRY_MS_MIN), waitMs: OPERATION_RETRY_MS_MIN };
}

export function* operationsOf(
  state: ClusterState,
  { id }: Pick<Framework, "id">,
): Generator<FinishedOperation> {
  for (const operation of state.operations.values()) if (operation.frameworkId === id) yield operation;
}

/** Reconciliation responses have no uuid and are not acknowledged. */
function finishedEffect({ id }: Framework, { operationId, agentId }: FinishedOperation): Effect {
  return toFramework(id, { kind: "operation-finished", operationId, agentId, uuid: null });
}

function unknownEffect(
  state: ClusterState,
  { id }: Framework,
  operationId: string,
  agentId: AgentId | null,
): Effect {
  const [operationState, message] = unknownOn(state, agentId);
  return toFramework(id, { kind: "operation-unknown", operationId, agentId, state: operationState, message });
}

type UnknownOperation = readonly [Extract<FrameworkEvent, { kind: "operation-unknown" }>["state"], string];

function unknownOn(state: ClusterState, agentId: AgentId | null): UnknownOperation {
  if (agentId === null) {
    return ["OPERATION_UNKNOWN", "Reconciliation: Operation is unknown and no 'agent_id' was provided"];
  }
  const agent = state.agents.get(agentId);
  if (agent?.connection.kind === "unreachable") {
    return ["OPERATION_UNREACHABLE", "Reconciliation: Agent is unreachable"];
  }
  if (agent !== undefined) return ["OPERATION_UNKNOWN", "Reconciliation: Operation is unknown"];
  return state.goneAgents.get(agentId)?.cause === "gone"
    ? ["OPERATION_GONE_BY_OPERATOR", "Reconciliation: Agent marked gone by operator"]
    : ["OPERATION_UNKNOWN", "Reconciliation: Both operation and agent are unknown"];
}

function toFramework(frameworkId: Framework["id"], event: FrameworkEvent): Effect {
  return { to: "framework", frameworkId, event };
}
