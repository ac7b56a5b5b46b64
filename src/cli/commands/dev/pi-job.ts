// The example job of `tepui up`: estimates π on the cluster, kills the leading master halfway, and prints a timeline.

import { computePi, type PiResult } from "../../../frameworks/examples/pi.ts";
import { Framework } from "../../../frameworks/sdk/index.ts";
import type { LocalCluster } from "../../../host/daemons/local-cluster.ts";
import { fetchAnyStatus, leaderApi } from "../../client/masters.ts";
import { createProgressBar } from "../../output/progress-bar.ts";
import { print } from "../../output/terminal.ts";
import { createTimeline, type Timeline } from "./timeline.ts";
import { webUiUrl } from "./web-ui-address.ts";

const TASKS = 40;
/** About one second of work. Debian's awk is about ten times as fast as the BusyBox awk in the containers. */
const POINTS_PER_TASK = { process: 2_000_000, image: 250_000 };
const TASK_CPUS = 0.5;
const TASK_MEM = 32;
const POLL_MS = 10;
const ELECTION_TIMEOUT_MS = 60_000;

export interface PiJobOptions {
  readonly cluster: LocalCluster;
  /** Image for the tasks; null for plain processes. */
  readonly image: string | null;
  readonly onFirstLaunch: () => void;
}

/** Runs the job and prints its progress and result. @throws Error if a task was lost or failed */
export async function runPiJob(options: PiJobOptions): Promise<void> {
  const { cluster } = options;
  const timeline = createTimeline();
  const masters = cluster.masters.map(({ api }) => api);
  const leader = await waitForLeader(masters);
  timeline.note("elected", `${leader.id} elected in term ${leader.term}`);
  print([
    `Leader: ${leader.id}, http://${leader.api}`,
    `Web UI: ${webUiUrl(masters, leader.api)}`,
    "",
    `Computing π in ${TASKS} tasks of ${pointsPerTask(options).toLocaleString("en")} points …`,
  ]);
  const framework = createFramework(masters, timeline);
  await framework.start();
  const leaderKiller = createLeaderKiller(cluster, timeline);
  const result = await computeWithProgress(framework, options, timeline, leaderKiller);
  await leaderKiller.done();
  timeline.note("finished", `all ${TASKS} tasks finished`);
  await framework.stop({ teardown: true });
  await report(result, timeline, masters);
}

function pointsPerTask({ image }: PiJobOptions): number {
  return image === null ? POINTS_PER_TASK.process : POINTS_PER_TASK.image;
}

function createFramework(masters: readonly string[], timeline: Timeline): Framework {
  let subscriptions = 0;
  const framework = new Framework({ masters, name: "pi", failoverTimeoutSeconds: 60 });
  framework.on("subscribed", ({ framework_id }) => {
    subscriptions++;
    const again = subscriptions === 1 ? "" : " again";
    timeline.note(
      `subscribed${subscriptions}`,
      `framework ${framework_id.value} subscribed${again}, at ${framework.leader()}`,
    );
  });
  framework.on("error", (error) => print(`framework: ${error.message}`));
  return framework;
}

/**
 * Must be called in the same event-loop tick that starts the job, because offers are declined while there is no
 * listener.
 */
function noteOffers(framework: Framework, timeline: Timeline): void {
  let hasResubscribed = false;
  framework.on("subscribed", () => {
    hasResubscribed = true;
  });
  framework.on("offers", (offers) => {
    timeline.note("offers", `first offers: ${offers.length}`);
    if (hasResubscribed) timeline.note("offers2", "offers from the new leader");
  });
}

async function computeWithProgress(
  framework: Framework,
  options: PiJobOptions,
  timeline: Timeline,
  leaderKiller: LeaderKiller,
): Promise<PiResult> {
  const bar = createProgressBar(process.stdout);
  let note = "";
  let isLaunched = false;
  try {
    noteOffers(framework, timeline);
    return await computePi(framework, {
      tasks: TASKS,
      pointsPerTask: pointsPerTask(options),
      cpus: TASK_CPUS,
      mem: TASK_MEM,
      seed: 1,
      ...(options.image === null ? {} : { image: options.image }),
      onLaunch: (taskId, agent) => {
        if (!isLaunched) options.onFirstLaunch();
        isLaunched = true;
        timeline.note("launched", `first launch: ${taskId} on ${agent}`);
      },
      onProgress: (done, total) => {
        if (done === total >> 1) note = leaderKiller.kill();
        bar.update(done, total, note);
      },
    });
  } finally {
    bar.end();
  }
}

interface LeaderKiller {
  /**
   * Kills the leading master and returns a note for the progress bar. Does nothing if the cluster would lose its
   * quorum.
   */
  kill(): string;
  /** Resolves when a new leader is elected and the killed master has been restarted. */
  done(): Promise<void>;
}

function createLeaderKiller(cluster: LocalCluster, timeline: Timeline): LeaderKiller {
  let work: Promise<void> = Promise.resolve();
  return {
    kill() {
      if (cluster.masters.length < 3) return "";
      work = killLeader(cluster, timeline);
      // The promise is awaited only after the job. Until then, a failure must not count as an unhandled rejection.
      work.catch(() => undefined);
      return "— leading master killed";
    },
    done: () => work,
  };
}

async function killLeader(cluster: LocalCluster, timeline: Timeline): Promise<void> {
  const old = await waitForLeader(cluster.masters.map(({ api }) => api));
  const victim = cluster.masters.find(({ name }) => name === old.id);
  if (victim === undefined) return;
  timeline.note("killed", `leading master ${victim.name} (pid ${victim.pid()}) killed with SIGKILL`);
  await victim.stop("SIGKILL");
  const others = cluster.masters.filter((master) => master !== victim).map(({ api }) => api);
  const next = await waitForLeader(others, old.id);
  timeline.note("reelected", `new leader ${next.id} elected in term ${next.term}`);
  victim.start();
}

export interface Leader {
  readonly id: string;
  readonly term: number;
  readonly api: string;
}

/** @throws Error if no leader is elected within ELECTION_TIMEOUT_MS */
export async function waitForLeader(masters: readonly string[], excludedId?: string): Promise<Leader> {
  const deadline = performance.now() + ELECTION_TIMEOUT_MS;
  for (;;) {
    const leader = await currentLeader(masters);
    if (leader !== null && leader.id !== excludedId) return leader;
    if (performance.now() > deadline)
      throw new Error("timed out waiting for the masters to elect a leader; see their logs");
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
}

async function currentLeader(masters: readonly string[]): Promise<Leader | null> {
  for (const master of masters) {
    try {
      const status = await fetchAnyStatus([master]);
      if (status.ready) return { id: status.self, term: status.term, api: leaderApi(status) ?? master };
    } catch {
      // The master is still starting or was killed.
    }
  }
  return null;
}

async function report(result: PiResult, timeline: Timeline, masters: readonly string[]): Promise<void> {
  const failover = timeline.between("killed", "reelected");
  const offers = timeline.between("killed", "offers2");
  print([
    "",
    `π ≈ ${result.pi.toFixed(6)}, off by ${result.error.toFixed(6)} (one standard deviation: ${result.deviation.toFixed(6)}),`,
  ]);
  print([
    `from ${result.points.toLocaleString("en")} points; tasks by agent: ${agentCounts(result)}.`,
    "",
    "Timeline",
  ]);
  print(timeline.lines());
  if (failover !== undefined)
    print(["", `New leader ${failover} ms after the kill, offers ${offers ?? "?"} ms after it.`]);
  const status = await fetchAnyStatus(masters);
  print(
    `The log holds ${status.events.toLocaleString("en")} events in ${status.commitIndex.toLocaleString("en")} entries.`,
  );
}

function agentCounts(result: PiResult): string {
  return [...result.tasksByAgent].map(([agent, count]) => `${agent} ${count}`).join(", ");
}
