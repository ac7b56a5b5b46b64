// Manual bisection, as in `git bisect`: the user marks positions as good or bad, and the debugger moves to the
// midpoint.
import { moveToIndex } from "./navigate.ts";
import type { DebugSession, Reply } from "./session.ts";
import { showOverview } from "./tables.ts";

export async function markPosition(
  session: DebugSession,
  mark: "good" | "bad",
  index: number,
): Promise<Reply> {
  const other = mark === "good" ? "bad" : "good";
  // Marking the same position the other way replaces the earlier mark.
  const before = session.bisection[other] === index ? null : session.bisection[other];
  session.bisection = mark === "good" ? { good: index, bad: before } : { good: before, bad: index };
  const { good, bad } = session.bisection;
  if (good === null || bad === null)
    return {
      json: { good, bad },
      lines: [`Marked ${index} as ${mark}. Now mark another position as ${other}.`],
    };
  if (Math.abs(bad - good) === 1) {
    session.bisection = { good: null, bad: null };
    return await moveToIndex(session, Math.max(good, bad), [
      good < bad ? "This is the first bad entry." : "This is the first good entry.",
    ]);
  }
  session.at = Math.floor((good + bad) / 2);
  const stepsLeft = Math.ceil(Math.log2(Math.abs(bad - good)));
  const { json, lines } = await showOverview(session);
  return {
    json: { good, bad, ...(json as object) },
    lines: [`Is this position good or bad? About ${stepsLeft} steps left.`, ...lines],
  };
}
