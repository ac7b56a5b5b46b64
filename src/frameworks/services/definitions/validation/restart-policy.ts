// The rule that connects the labels of a restart policy.

import { readLabel } from "../../../../contract/labels.ts";
import { type Violations, when } from "../../../shared/definitions/violations.ts";
import { WINDOW_ATTEMPTS_MAX } from "../../core/limits.ts";
import { RESTART_LABELS } from "../../core/settings/labels.ts";
import type { App } from "../types.ts";

export function* validateRestartPolicy({ labels }: Pick<App, "labels">): Violations {
  const { windowSeconds, attemptsMax } = RESTART_LABELS;
  yield* when(
    (readLabel(labels, windowSeconds) ?? 0) > 0 &&
      (readLabel(labels, attemptsMax) ?? 0) > WINDOW_ATTEMPTS_MAX,
    `/labels/${attemptsMax}`,
    `must be at most ${WINDOW_ATTEMPTS_MAX} with a window (WINDOW_ATTEMPTS_MAX)`,
  );
}
