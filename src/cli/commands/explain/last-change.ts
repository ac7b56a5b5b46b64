// Fetches the last change of a workload for `tepui why`.
import type { LastChange } from "../../../host/format/timeline-lines.ts";
import type { HistoryClient } from "../../client/history.ts";
import { isTimeout, requestJson } from "../../client/http.ts";
import { electionTarget, findLeader } from "../../client/masters.ts";
import { LAST_CHANGE_WAIT_MS_MAX } from "../../limits.ts";
import { printNotice } from "../../output/terminal.ts";

/** Undefined if the leader is too old, denies the request or is slow, so that `why` can still print the rest. */
export async function fetchLastChange(
  history: HistoryClient,
  masters: readonly string[],
  subject: string,
): Promise<LastChange | undefined> {
  if (history.isRecording) return (await history.get("last-change", { subject })) as LastChange;
  try {
    const leader = await findLeader(electionTarget(masters));
    const url = `http://${leader}/tepui/v1/history/last-change?${new URLSearchParams({ ...history.atQuery, subject })}`;
    return (await requestJson(url, { timeoutMs: LAST_CHANGE_WAIT_MS_MAX })) as LastChange;
  } catch (error) {
    if (isTimeout(error))
      printNotice(
        "the last change is not known yet, because the leader is still reading its log; try again shortly",
      );
    return undefined;
  }
}
