// Measures the time from the commit of a change until an open web UI client has a response that includes it.
import { setTimeout as pause } from "node:timers/promises";
import { getFrom, subscribeToChanges } from "./notifications.ts";

/** Long enough that change notifications are not rate limited. */
const PAUSE_MS = 1_100;

export async function measureUpdateLatency(api: string, count: number): Promise<readonly number[]> {
  const abort = new AbortController();
  const latencies: number[] = [];
  let onVisible: () => void = () => undefined;
  let expectedWeight = 0;
  void subscribeToChanges(getFrom(api), abort.signal, async () => {
    const response = await fetch(`http://${api}/tepui/v1/history/roles?search=bench`);
    const { rows } = (await response.json()) as { readonly rows: readonly { readonly weight: number }[] };
    if (rows[0]?.weight === expectedWeight) onVisible();
  });
  for (let i = 1; i <= count; i++) {
    await pause(PAUSE_MS);
    expectedWeight = i;
    const visible = new Promise<void>((resolve) => {
      onVisible = resolve;
    });
    const body = JSON.stringify([{ role: "bench", weight: i }]);
    const response = await fetch(`http://${api}/weights`, { method: "PUT", body });
    if (!response.ok) throw new Error(await response.text());
    const committed = performance.now();
    await visible;
    latencies.push(performance.now() - committed);
  }
  abort.abort();
  return latencies;
}
