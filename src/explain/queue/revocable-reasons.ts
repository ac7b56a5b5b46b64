// Reports why a revocable task waits.

import { revocablePercentOf } from "../../access/maxima.ts";
import { GATES, type Gate } from "../../kernel/agents/oversubscription.ts";
import { formatCount } from "../../kernel/text/format-count.ts";
import type { Needs } from "../../placement/needs.ts";
import { type WaitReason, waitReason } from "../../placement/reason.ts";
import type { Refusal } from "../../placement/refusal.ts";
import { amountText, type Explanation } from "../../placement/refusal-text.ts";
import { usesRevocable } from "../../placement/resources/revocable.ts";
import type { ClusterState } from "../../state/model.ts";
import { topLevelRole } from "../../state/namespaces/held.ts";
import { countLimitOf } from "../../state/namespaces/launch-limits.ts";
import { ANY_TASK } from "../../state/scheduling/shares/waiting.ts";

type Shortage = Extract<Refusal, { kind: "resource" }>;

const USE_REGULAR = "run the task on regular resources";

const OBSTACLES: Readonly<Record<Gate, string>> = {
  open: "other revocable tasks use them",
  cpu: "the CPU usage was recently too high",
  memory: "the memory usage was recently too high",
  unmeasured: "the usage has not been measured",
};

/** @param gates of the suitable agents */
export function revocableShortage(
  shortage: Shortage,
  isPermanent: boolean,
  gates: () => readonly Gate[],
): WaitReason {
  const facts = { kind: "revocable", resource: shortage.name, needed: shortage.needed / 1_000 } as const;
  return waitReason(facts, isPermanent ? neverOffered(shortage) : notFree(gates()), isPermanent);
}

function neverOffered({ name, needed, available }: Shortage): Explanation {
  if (available === 0)
    return {
      cause: "no eligible agent offers revocable resources",
      remedy: `${USE_REGULAR}, or ask a cluster operator to start agents with --oversubscription`,
    };
  return {
    cause: `no eligible agent offers ${amountText(name, needed)} as revocable (the most is ${available / 1_000})`,
    remedy: `request less, or ${USE_REGULAR}`,
  };
}

function notFree(gates: readonly Gate[]): Explanation {
  const parts = GATES.flatMap((gate) => {
    const { length } = gates.filter((each) => each === gate);
    return length === 0 ? [] : `${OBSTACLES[gate]} on ${formatCount(length, "agent")}`;
  });
  return {
    cause: `too few revocable resources are free: ${parts.join(", and ")}`,
    remedy: `wait, or ${USE_REGULAR}`,
  };
}

/** Returns the limit of its namespace with which the launch of a revocable task would be refused. */
export function revocableLimitReason(
  state: ClusterState,
  { needs }: { readonly needs: Needs },
): WaitReason | undefined {
  const message = usesRevocable(needs) ? countLimitOf(state, { ...ANY_TASK, ...needs, name: "" }) : null;
  if (message === null) return undefined;
  const isForbidden = revocablePercentOf(state.namespaces.get(topLevelRole(needs.role))?.policy.max) === 0;
  return waitReason(
    { kind: "queue", reason: "at-limit", message },
    { cause: message, remedy: null },
    isForbidden,
  );
}
