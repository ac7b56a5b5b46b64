// Gives every allocation cycle work to do: a framework declines all offers and gets them again in the next cycle.
import { Framework } from "../../src/frameworks/sdk/index.ts";

export async function startDeclining(api: string): Promise<Framework> {
  const framework = new Framework({ masters: api, name: "declines" });
  framework.on("offers", (offers) => framework.decline(offers, 0));
  await framework.start();
  return framework;
}

/** @returns a function that reports the number and mean duration of the cycles since this call */
export async function watchCycles(api: string): Promise<() => Promise<string>> {
  const before = await cyclesOf(api);
  return async () => {
    const { count, seconds } = await cyclesOf(api);
    const cycles = count - before.count;
    return `${cycles} cycles of ${((1_000 * (seconds - before.seconds)) / cycles).toFixed(2)} ms`;
  };
}

async function cyclesOf(api: string): Promise<{ readonly count: number; readonly seconds: number }> {
  const text = await (await fetch(`http://${api}/metrics`)).text();
  const read = (part: string) => Number(text.match(`\ntepui_allocation_cycle_seconds_${part} (\\S+)`)?.[1]);
  return { count: read("count"), seconds: read("sum") };
}
