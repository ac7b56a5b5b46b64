// Measures the time from the commit of a change until an open web UI client has a response that includes it.
import { setTimeout as pause } from "node:timers/promises";
import { newsOf } from "./news.ts";

/** Long enough that change notifications are not rate limited. */
const PAUSE_MS = 1_100;

export async function changesUntilSeen(api: string, count: number): Promise<readonly number[]> {
  const over = new AbortController();
  const took: number[] = [];
  let seen: () => void = () => undefined;
  let wanted = 0;
  void newsOf(api, over.signal, async () => {
    const answer = await fetch(`http://${api}/tepui/v1/history/roles?search=bench`);
    const { rows } = (await answer.json()) as { readonly rows: readonly { readonly weight: number }[] };
    if (rows[0]?.weight === wanted) seen();
  });
  for (let i = 1; i <= count; i++) {
    await pause(PAUSE_MS);
    wanted = i;
    const isSeen = new Promise<void>((resolve) => {
      seen = resolve;
    });
    const body = JSON.stringify([{ role: "bench", weight: i }]);
    const answer = await fetch(`http://${api}/weights`, { method: "PUT", body });
    if (!answer.ok) throw new Error(await answer.text());
    const committed = performance.now();
    await isSeen;
    took.push(performance.now() - committed);
  }
  over.abort();
  return took;
}
