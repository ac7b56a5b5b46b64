// Runs random sequences of commands on services, with drains, maintenance windows and failovers, and compares what a user sees with a
// model of the manual. TEPUI_TEST_SEEDS=100-150 runs other sequences.
// Guards: a main workflow.

import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect } from "vitest";
import { chance, pick, seededRandom } from "../../../../src/kernel/random.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { clusterTests } from "../../cluster/tests.ts";
import { until } from "../../cluster/until.ts";
import type { User } from "../../cluster/user.ts";
import { startDatabase } from "../drains.ts";
import { definitionOf, drawCommand, lineOf } from "./commands.ts";
import { Machines } from "./machines.ts";
import { Model, NAMES } from "./model.ts";
import { observe } from "./observe.ts";
import { drawEpisode, type Episode, type Release, runEpisode } from "./pipeline.ts";
import { runReleases } from "./releases.ts";

const [FIRST_SEED = 1, LAST_SEED = FIRST_SEED] = (process.env.TEPUI_TEST_SEEDS ?? "1-3")
  .split("-")
  .map(Number);
const STEPS = 25;
const RELEASE_STEPS = 10;
const EPISODE_STEPS = 12;
const RESULT_LINE = /(?<=^.shop.)\w+ (is rolled back|is \w+|waits for \w+ \w+)/gm;

let kim: User;

// A deleted service keeps its history, so each sequence has a cluster of its own.
for (let seed = FIRST_SEED; seed <= LAST_SEED; seed++)
  describe(`seed ${seed}`, () => {
    const { inProcessOnly: test } = clusterTests({ agents: [{}, {}] }, async (cluster) => {
      await cluster.createNamespace("shop", "--max share=100");
      kim = await cluster.member("kim", "shop");
      await startDatabase(cluster.admin);
    });
    test("the commands do what the manual says", async (cluster) => {
      const trace: string[] = [];
      await runSequence(cluster, seed, trace).catch((cause: unknown) => {
        throw new Error(`after these commands:\n${trace.join("\n")}`, { cause });
      });
    });
    test("the parts of a release never end up mixed", async (cluster) => {
      const random = seededRandom(`releases ${seed}`);
      const trace: string[] = [];
      const daemons = () => cluster[pick(random, ["masters", "services"] as const)];
      const world = { user: kim, random, trace, failOver: () => failOver(cluster, daemons()) };
      await runReleases(world, RELEASE_STEPS).catch((cause: unknown) => {
        throw new Error(`after these commands:\n${trace.join("\n")}`, { cause });
      });
    });
  });

// Each of these once ended with the wrong exit code, or not at all.
describe("a pipeline", () => {
  const { inProcessOnly: test } = clusterTests({}, async (cluster) => {
    await cluster.createNamespace("shop", "--max share=100");
    kim = await cluster.member("kim", "shop");
  });
  const release = (behavior: Release["behavior"], guard: Release["guard"] = "nothing") => ({
    behavior,
    guard,
  });
  const episodes: Record<string, readonly [Episode["strategy"], ...Release[]]> = {
    "a rollback by the label": ["start first", release("works"), release("crashes late", "label")],
    "a rollback by a colleague": ["start first", release("works"), release("crashes late", "colleague")],
    "a late crash": ["start first", release("works"), release("crashes late", "flag")],
    "a new service that crashes": ["start first", release("crashes early"), release("works")],
    "a slow stop": [
      "start first",
      release("stops slowly"),
      release("stops slowly", "label"),
      release("works", "flag"),
    ],
    "a fixed port": ["fixed port", release("works"), release("works")],
    "versions that must not mix": ["no mixing", release("stops slowly"), release("works", "label")],
  };
  for (const [name, [strategy, ...releases]] of Object.entries(episodes))
    test(name, async ({ admin }) => {
      const deletion = () => admin.attempt("service rm shop/worker");
      await runEpisode(kim, admin, "a1", { strategy, releases }).finally(deletion);
    });
});

async function runSequence(cluster: Cluster, seed: number, trace: string[]): Promise<void> {
  const [random, model, machines] = [seededRandom(seed), new Model(), new Machines()];
  const episodes = seededRandom(`episodes ${seed}`);
  let secret = "s0";
  await kim.run("secret set password", secret);
  await kim.run(
    "service apply -",
    NAMES.map((name) => ({ ...definitionOf(name, "v0"), instances: 2 })),
  );
  let before = await observe(kim, NAMES);
  async function settle(failover: Failover, restarted: readonly string[] = []): Promise<void> {
    if (failover !== undefined) await failOver(cluster, cluster[failover]);
    // The old instances must not pass for their replacements.
    await sleep(1_000);
    before = await until(async () => {
      const seen = await observe(kim, NAMES);
      expect(seen).toMatchObject(model.expected());
      expect(seen.flatMap(({ tasks }) => tasks.map(({ host }) => host))).not.toContain(machines.closed);
      for (const [at, service] of seen.entries()) {
        const staying = before[at]?.tasks.filter(({ host }) => host !== machines.closed) ?? [];
        expectSurvivors(staying, service, restarted);
      }
      await machines.expectDatabase(kim);
      return seen;
    });
  }
  const drawFailover = (): Failover =>
    chance(random, 1 / 5) ? pick(random, ["masters", "services"] as const) : undefined;
  for (let step = 1; step <= STEPS; step++) {
    if (chance(random, 1 / 5)) {
      const [lines, failover] = [machines.draw(random), drawFailover()];
      trace.push(`${lines.join("; ")} ${failover ?? ""}`);
      for (const line of lines) await cluster.admin.run(line);
      await settle(failover);
    }
    if (step % EPISODE_STEPS === 0) {
      const episode = drawEpisode(episodes);
      trace.push(JSON.stringify(episode));
      await runEpisode(kim, cluster.admin, machines.closed === "a1" ? "a2" : "a1", episode);
      await settle(undefined);
    }
    if (chance(random, 1 / 5)) {
      secret = `s${step}`;
      await kim.run("secret set password", secret);
    }
    const command = drawCommand(random, model, step);
    const failover = drawFailover();
    const outcome = model.run(command);
    // A failover interrupts the deployment of a command that does not wait.
    const isDetached = outcome?.hangs === true || (failover !== undefined && chance(random, 1 / 2));
    const [line, input] = lineOf(command, isDetached);
    trace.push(
      `${line} ${command.kind === "apply" ? JSON.stringify(command.updates) : ""} ${failover ?? ""}`,
    );
    if (outcome === undefined) await kim.fails(line, input);
    else {
      const lines = (await kim.run(line, input)).match(RESULT_LINE) ?? [];
      expect(lines.toSorted()).toEqual(isDetached ? [] : outcome.lines.toSorted());
    }
    await settle(failover, outcome?.restarted);
    for (const name of outcome?.restarted ?? [])
      expect(new Set((await kim.run(`service logs ${name}`)).match(/s\d+$/gm))).toEqual(new Set([secret]));
  }
}

/** `cluster.restart` would wait for a drained agent to become active. */
async function failOver({ admin }: Cluster, daemons: Cluster["masters"]): Promise<void> {
  for (const each of daemons) await each.stop("SIGKILL");
  for (const each of daemons) each.start();
  await until(async () => {
    const agents: readonly { active: boolean; deactivated?: boolean }[] = JSON.parse(
      await admin.get("/slaves"),
    ).slaves;
    expect(agents.map(({ active, deactivated }) => active || deactivated)).toEqual([true, true]);
  });
}

type Failover = "masters" | "services" | undefined;
type Seen = Awaited<ReturnType<typeof observe>>[number];

/** On an open host, only a restart replaces an instance of the version that serves before and after the command. */
function expectSurvivors(
  old: Seen["tasks"],
  { name, tasks, routes }: Seen,
  restarted: readonly string[],
): void {
  const idsOf = (all: Seen["tasks"]) =>
    all.flatMap(({ id, version }) => (routes.includes(version) ? id : []));
  const [earlier, now] = [idsOf(old), idsOf(tasks)];
  const survivors = now.filter((id) => earlier.includes(id));
  if (restarted.includes(name))
    expect(tasks.filter(({ id }) => old.some((each) => each.id === id))).toEqual([]);
  else expect(survivors, name).toHaveLength(Math.min(earlier.length, now.length));
}
