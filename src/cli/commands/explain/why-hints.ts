// What to try next when `tepui why` finds no problem, or nothing of that name.
import type { DiagnosisReport } from "../../../explain/causes/format.ts";
import { jobName } from "../../../kernel/built-in/task-ids.ts";
import type { HistoryClient } from "../../client/history.ts";

const SUGGESTIONS_MAX = 5;

/** The cluster cannot tell a task that hangs from one that works. */
export function hangHints({ kind, name, run, running, causes }: DiagnosisReport): readonly string[] {
  if (kind !== "job" || running === 0 || causes.length > 0) return [];
  const target = run?.id ?? jobName(name);
  return [
    `if the job seems to hang, check tepui job logs ${target} and tepui top, or end it with tepui job stop ${target}`,
  ];
}

/** The service `db` of the stack `blog` is `/NAMESPACE/blog/db` or `/db.blog`. Empty if no service has such a name. */
export async function stackHint(history: HistoryClient, name: string): Promise<string> {
  const { rows = [] } = (await history.tryGet("services", { search: name })) ?? {};
  const ids = rows.map(({ id }) => id).filter((id) => id.includes(`/${name}/`) || id.endsWith(`.${name}`));
  return ids.length === 0
    ? ""
    : `. For a stack, name its services: tepui why ${ids.slice(0, SUGGESTIONS_MAX).join(" ")}`;
}
