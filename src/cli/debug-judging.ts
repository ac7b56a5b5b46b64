// Manual bisection, as in `git bisect`: the user marks positions as good or bad, and the debugger moves to the
// midpoint.
import { arrive } from "./debug-moves.ts";
import type { Reply, Session } from "./debug-session.ts";
import { overviewReply } from "./debug-tables.ts";

export async function judge(session: Session, as: "good" | "bad", index: number): Promise<Reply> {
  const other = as === "good" ? "bad" : "good";
  // Marking the same position the other way replaces the earlier mark.
  const before = session.judged[other] === index ? null : session.judged[other];
  session.judged = as === "good" ? { good: index, bad: before } : { good: before, bad: index };
  const { good, bad } = session.judged;
  if (good === null || bad === null)
    return {
      json: { good, bad },
      lines: [`Marked ${index} as ${as}. Now mark another position as ${other}.`],
    };
  if (Math.abs(bad - good) === 1) {
    session.judged = { good: null, bad: null };
    return await arrive(session, Math.max(good, bad), [
      good < bad ? "This is the first bad entry." : "This is the first good entry.",
    ]);
  }
  session.at = Math.floor((good + bad) / 2);
  const looks = Math.ceil(Math.log2(Math.abs(bad - good)));
  const { json, lines } = await overviewReply(session);
  return {
    json: { good, bad, ...(json as object) },
    lines: [`Is this position good or bad? About ${looks} steps left.`, ...lines],
  };
}
