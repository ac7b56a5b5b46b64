// Forks logs at many entries. Without a fault, the fork itself must end no task, and start none twice.
// Guards: nothing.
import { join } from "node:path";
import { expect, test } from "vitest";
import { simulate } from "../../../src/testkit/index.ts";
import { type Moment, momentsOf, runningIn, SHOP_LOG } from "../../forks/moments.ts";

/** TEPUI_FORKS=1000 forks at every entry. */
const FORKS = Number(process.env.TEPUI_FORKS ?? 8);
const OPTIONS = { masters: 1, shrinkFor: 0, quiet: true };

function spread(moments: readonly Moment[], count: number): readonly Moment[] {
  const step = Math.ceil(moments.length / count);
  return moments.filter((_, i) => (moments.length - 1 - i) % step === 0);
}

const shop = await momentsOf(SHOP_LOG);

test.each(spread(shop, FORKS))("a real cluster continues from entry $index", async ({ index, running }) => {
  const lasting = running.filter((id) => shop.at(-1)?.running.includes(id) && !id.includes("report"));
  await simulate({ ...OPTIONS, from: SHOP_LOG, at: index, seed: index }, async (cluster) => {
    await cluster.run("40 seconds");
    expect(runningIn(cluster)).toEqual(expect.arrayContaining(lasting));
    const tasks = cluster.tasks({ framework: "marathon" });
    // Only the recorded update of the service `web` stops tasks: the three of its first version.
    const ended = tasks
      .filter(({ state }) => state !== "TASK_RUNNING")
      .map(({ name, state }) => `${name} ${state}`);
    expect([[], Array(3).fill("web.shop TASK_KILLED")]).toContainEqual(ended);
    if (tasks.some(({ name }) => name === "db.shop")) {
      expect(["db", "web", "api"].map((name) => cluster.service(`shop/${name}`).healthy)).toEqual([1, 3, 2]);
      expect(cluster.service("shop/web").agents).toEqual(["host-1", "host-2", "host-3"]);
    }
    expect((await cluster.events()).filter((line) => /TASK_(LOST|GONE|DROPPED|ERROR)/.test(line))).toEqual(
      [],
    );
  });
});

/** Keeps the tasks that the log shows running for the next 8 seconds. */
function withLastingTasks(moment: Moment, at: number, all: readonly Moment[]): Moment {
  const next = all.slice(at).filter(({ time }) => time < moment.time + 8_000);
  return {
    ...moment,
    running: moment.running.filter((id) => next.every(({ running }) => running.includes(id))),
  };
}

test.each([3, 6, 10, 11, 12, 13, 14])("the running tasks of a log of format %i continue", async (format) => {
  const from = join(import.meta.dirname, `../../histories/v${format}`);
  const moments = (await momentsOf(from)).map(withLastingTasks).filter(({ running }) => running.length > 0);
  expect(moments).not.toEqual([]);
  for (const { index, running } of spread(moments, FORKS / 4))
    await simulate({ ...OPTIONS, from, at: index, seed: index }, async (cluster) => {
      await cluster.run("3 seconds");
      expect(runningIn(cluster)).toEqual(expect.arrayContaining([...running]));
      const { tasks = [] } = cluster.state().get_tasks ?? {};
      const known = tasks
        .filter(({ state }) => state === "TASK_RUNNING")
        .map(({ framework_id, task_id }) => `${framework_id.value}/${task_id.value}`);
      expect(known).toEqual(expect.arrayContaining([...running]));
    });
});
