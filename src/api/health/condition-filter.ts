// Passes on only the changes of conditions that last, so that a flapping master or disk does not fill the log.
import { conditionKey, isAgentProblem, isRecorded } from "../../state/health/conditions.ts";
import type { Condition, SetCondition } from "../../state/health/types.ts";
import type { ClusterState } from "../../state/model.ts";
import {
  CONDITION_CLEAR_MS,
  CONDITION_RAISE_MS,
  LAUNCH_CONDITION_CLEAR_MS,
  MASTER_FLAP_MS,
} from "../limits.ts";

export class ConditionFilter {
  /** Since when each observation has differed from the state, by change. */
  #differsSince = new Map<string, number>();
  /** When each master was last recorded as no longer down, by the key of that condition. */
  readonly #returnedAt = new Map<string, number>();

  /** @param nowMs any monotonic clock */
  lastingChanges(
    state: Pick<ClusterState, "conditions">,
    observed: readonly Condition[],
    nowMs: number,
  ): readonly SetCondition[] {
    const keys = new Set(observed.map(conditionKey));
    const raised = observed.filter((condition) => !isRecorded(state, condition));
    const cleared = [...state.conditions.values()].filter((condition) => !keys.has(conditionKey(condition)));
    const changes = [...raised, ...cleared].map((condition) => {
      const isRaised = keys.has(conditionKey(condition));
      const key = `${isRaised} ${conditionKey(condition)}`;
      return { key, condition, isRaised, since: this.#differsSince.get(key) ?? nowMs };
    });
    this.#differsSince = new Map(changes.map(({ key, since }) => [key, since]));
    const lasting = changes.filter(
      ({ condition, isRaised, since }) => nowMs - since >= this.#delayMs(condition, isRaised, nowMs),
    );
    for (const { condition, isRaised } of lasting)
      if (!isRaised && condition.type === "down") this.#returnedAt.set(conditionKey(condition), nowMs);
    return lasting.map(({ condition, isRaised }) => ({ kind: "set-condition", condition, isRaised }));
  }

  #delayMs(condition: Condition, isRaised: boolean, nowMs: number): number {
    const { type } = condition;
    if (isRaised) return CONDITION_RAISE_MS;
    if (isAgentProblem(type) || type === "disk-in-doubt") return LAUNCH_CONDITION_CLEAR_MS;
    if (type !== "down") return CONDITION_CLEAR_MS;
    // A return is recorded as soon as an outage, or the masters of a rolling restart would all be down at once.
    const returnedAt = this.#returnedAt.get(conditionKey(condition)) ?? -Infinity;
    return nowMs - returnedAt < MASTER_FLAP_MS ? CONDITION_CLEAR_MS : CONDITION_RAISE_MS;
  }
}
