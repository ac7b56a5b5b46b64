// The rules for the labels of a restart policy.
import { type Violations, when } from "../../../shared/definitions/violations.ts";
import { WINDOW_ATTEMPTS_MAX } from "../../core/limits.ts";
import { RESTART_CONDITIONS, RESTART_LABELS } from "../../core/restart-policy.ts";
import type { App } from "../types.ts";

export function* validateRestartPolicy({ labels = {} }: Pick<App, "labels">): Violations {
  const { condition, ...limits } = RESTART_LABELS;
  const given = labels[condition]?.trim().toLowerCase() ?? "any";
  yield* when(
    RESTART_CONDITIONS.every((each) => each !== given),
    `/labels/${condition}`,
    `must be one of ${RESTART_CONDITIONS.join(", ")}`,
  );
  for (const label of Object.values(limits))
    yield* when(!/^\s*\d+\s*$/.test(labels[label] ?? "0"), `/labels/${label}`, "must be a whole number");
  yield* when(
    Number(labels[limits.windowSeconds]) > 0 && Number(labels[limits.attemptsMax]) > WINDOW_ATTEMPTS_MAX,
    `/labels/${limits.attemptsMax}`,
    `must be at most ${WINDOW_ATTEMPTS_MAX} with a window (WINDOW_ATTEMPTS_MAX)`,
  );
}
