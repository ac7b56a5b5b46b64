// GET_WEIGHTS and UPDATE_WEIGHTS, with Mesos' error messages. The legacy `/weights` uses them too.
import { WEIGHT_MILLIS_MAX } from "../../allocator/index.ts";
import { validateRole } from "../../contract/role-names.ts";
import type { WeightInfo } from "../../contract/types.ts";
import { asId, compareText, type RoleName } from "../../kernel/ids.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import type { RoleWeight } from "../../state/events.ts";
import type { ClusterState } from "../../state/model.ts";
import { type ApiContext, replyToOutcome } from "../context.ts";
import { badRequest, empty, type Reply } from "../http/reply.ts";
import { WEIGHTS_PER_CALL_MAX } from "../limits.ts";

/** Returns every weight that was ever set, sorted by role. */
export function weightInfos(state: ClusterState): readonly WeightInfo[] {
  return [...state.weights]
    .sort(([a], [b]) => compareText(a, b))
    .map(([role, weightMillis]) => ({ weight: weightMillis / 1_000, role }));
}

/** @param target path and query, for redirects */
export async function updateWeights(
  context: ApiContext,
  infos: readonly WeightInfo[],
  target: string,
): Promise<Reply> {
  const weights = parseWeights(infos);
  if (!weights.ok) return badRequest(weights.error);
  const outcome = await context.master.submit({ kind: "update-weights", weights: weights.value });
  return replyToOutcome(context, outcome, empty(200), target);
}

/**
 * Weights are rounded to thousandths, like resources. If a role appears twice, the last weight applies.
 * @returns the weights, or the first validation error
 */
export function parseWeights(infos: readonly WeightInfo[]): Result<readonly RoleWeight[], string> {
  const weights = new Map<RoleName, number>();
  for (const { role = "", weight } of infos) {
    const name = role.trim();
    const error = validateRole(name);
    if (error !== null) {
      return err(`Failed to validate update weights request JSON: Invalid role '${name}': ${error}`);
    }
    const weightError = validateWeight(weight);
    if (weightError !== null) {
      const prefix = `Failed to validate update weights request JSON for role '${name}'`;
      return err(`${prefix}: Invalid weight '${weight}': ${weightError}`);
    }
    weights.set(asId<RoleName>(name), Math.round(weight * 1_000));
  }
  if (weights.size > WEIGHTS_PER_CALL_MAX)
    return err(`More than ${WEIGHTS_PER_CALL_MAX} weights at once (WEIGHTS_PER_CALL_MAX)`);
  return ok([...weights].map(([role, weightMillis]) => ({ role, weightMillis })));
}

function validateWeight(weight: number): string | null {
  if (!(weight > 0)) return "Weights must be positive";
  const millis = Math.round(weight * 1_000);
  if (millis >= 1 && millis <= WEIGHT_MILLIS_MAX) return null;
  return `Weights must be between 0.001 and ${WEIGHT_MILLIS_MAX / 1_000}`;
}
