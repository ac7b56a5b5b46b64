// Fetches the last change and the first failure of a workload for `tepui why`.
import { type Diagnosis, isFailure } from "../../../explain/causes/model.ts";
import type { View } from "../../../host/history-views.ts";
import type { HistoryClient } from "../../client/history.ts";
import { isTimeout, requestJson } from "../../client/http.ts";
import { electionTarget, findLeader } from "../../client/masters.ts";
import { LAST_CHANGE_WAIT_MS_MAX } from "../../limits.ts";
import { printNotice } from "../../output/terminal.ts";

/** Of a group. Each comparison reads several past states. */
const WORKLOADS_COMPARED_MAX = 3;
const REGRESSION_WAIT_MS_MAX = 20_000;
const NOUNS = { "last-change": "the last change", regression: "the first failure" };

export function fetchLastChange(history: HistoryClient, masters: readonly string[], subject: string) {
  return search(history, masters, "last-change", subject);
}

export async function fetchRegressions(
  history: HistoryClient,
  masters: readonly string[],
  diagnoses: readonly Diagnosis[],
) {
  const failing = diagnoses.filter(({ causes, run }) => run === undefined && causes.some(isFailure));
  const responses = failing
    .slice(0, WORKLOADS_COMPARED_MAX)
    .map(({ name }) => search(history, masters, "regression", name));
  return (await Promise.all(responses)).flatMap((each) => each?.regression ?? []);
}

/** Undefined if the leader denies the request or is slow, so that `why` can still print the rest. */
async function search<Path extends keyof typeof NOUNS>(
  history: HistoryClient,
  masters: readonly string[],
  view: Path,
  subject: string,
): Promise<View<Path> | undefined> {
  if (history.isRecording) return await history.get(view, { subject });
  try {
    const leader = await findLeader(electionTarget(masters));
    const url = `http://${leader}/tepui/v1/history/${view}?${new URLSearchParams({ ...history.atQuery, subject })}`;
    return (await requestJson(url, {
      timeoutMs: view === "regression" ? REGRESSION_WAIT_MS_MAX : LAST_CHANGE_WAIT_MS_MAX,
    })) as View<Path>;
  } catch (error) {
    if (isTimeout(error))
      printNotice(
        `${NOUNS[view]} is not known yet, because the leader is still reading its log; try again shortly`,
      );
    return undefined;
  }
}
