// An endurance test of real processes on a busy machine, with open dashboards, jobs, clock jumps, a misconfigured agent
// and killed leaders. No framework may lose a task.
import { type ChildProcess, fork, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readFile, rename, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { Framework, type OfferConstraint, runTasks } from "../../src/frameworks/sdk/index.ts";
import { launcherCommand } from "../../src/host/launcher.ts";
import {
  eventually,
  getJson,
  startTestCluster,
  TEPUI_COMMAND,
  type TestCluster,
} from "../support/cluster.ts";
import { LongRunningTasks } from "./long-running-tasks.ts";
import type { EndurancePlan, EnduranceReport, IdleAgentsPlan } from "./plan.ts";

const TASKS_PER_IDLE_AGENT = 500;
const REAL_AGENTS = 2;
const TIMEOUT_MS = 600_000;
const HOUR_MS = 3_600_000;
const JUMPS_MS = [2 * HOUR_MS, -HOUR_MS, 24 * HOUR_MS, 0];
const REST_MS = 1_000;
const PROGRESS_MS = 10_000;
const ELECTED = /"role":"leader".*"msg":"raft\.role"/;
const IDLE: OfferConstraint = { agent: "hostname", matches: "idle-.*" };
const REAL: OfferConstraint = { agent: "hostname", notMatches: "idle-.*" };

export async function endure(plan: EndurancePlan): Promise<EnduranceReport> {
  const dir = await mkdtemp(join(tmpdir(), "tepui-endurance-"));
  const loops = Array.from({ length: plan.busyLoops }, () => spawn(process.execPath, ["-e", "for (;;);"]));
  const cluster = await startCluster(dir);
  try {
    await cluster.ready();
    return await new Endurance(plan, cluster, dir).run();
  } finally {
    for (const loop of loops) loop.kill("SIGKILL");
    await cluster.destroy();
    await rm(dir, { recursive: true, force: true });
  }
}

async function startCluster(dir: string): Promise<TestCluster> {
  await writeFile(join(dir, "ahead"), "0");
  const clock = pathToFileURL(join(import.meta.dirname, "../support/jumping-clock.mjs"));
  clock.searchParams.set("ahead", join(dir, "ahead"));
  return startTestCluster({
    masters: 3,
    agents: REAL_AGENTS,
    cpus: 8,
    mem: 8_192,
    masterFlags: ["--log-level", "info"],
    command: launcherCommand(["--import", clock.href]),
  });
}

class Endurance {
  readonly #plan: EndurancePlan;
  readonly #cluster: TestCluster;
  readonly #dir: string;
  readonly #violations: string[] = [];
  #jobs = 0;
  #kills = 0;
  #jumps = 0;
  #rejections = 0;

  constructor(plan: EndurancePlan, cluster: TestCluster, dir: string) {
    this.#plan = plan;
    this.#cluster = cluster;
    this.#dir = dir;
  }

  async run(): Promise<EnduranceReport> {
    const { idleTasks, realTasks, dashboards } = this.#plan;
    const idle = await this.#startIdleAgents(Math.ceil(idleTasks / TASKS_PER_IDLE_AGENT) + 1);
    const masters = this.#cluster.apis;
    const held = [
      new LongRunningTasks({ masters, name: "idle", count: idleTasks, where: IDLE }),
      new LongRunningTasks({
        masters,
        name: "real",
        count: realTasks,
        where: REAL,
      }),
    ];
    const open = fork(join(import.meta.dirname, "dashboard-readers.ts"), [
      JSON.stringify({ masters, count: dashboards }),
    ]);
    try {
      for (const each of held) await each.start();
      await this.#waitForTasks(held);
      this.#plan.log(`${idleTasks} idle and ${realTasks} real tasks are running`);
      const before = await this.#leadersElected();
      await this.#injectFaults();
      const elected = (await this.#leadersElected()) - before;
      for (const each of held) {
        this.#violations.push(...each.violations, ...(await each.missing()).map((id) => `${id} is lost`));
      }
      open.send("close");
      const [responsesRead] = (await once(open, "message")) as [number];
      return this.#report(responsesRead, elected);
    } finally {
      open.kill();
      for (const { framework } of held) await framework.stop().catch(() => undefined);
      idle.disconnect();
    }
  }

  async #waitForTasks(held: readonly LongRunningTasks[]): Promise<void> {
    const progressTimer = setInterval(() => {
      this.#plan.log(held.map(({ name, running }) => `${name}: ${running} running`).join(", "));
    }, PROGRESS_MS);
    try {
      await eventually("all tasks to run", () => held.every((each) => each.areAllRunning()), TIMEOUT_MS);
    } finally {
      clearInterval(progressTimer);
    }
  }

  #report(responsesRead: number, elected: number): EnduranceReport {
    return {
      jobs: this.#jobs,
      leadersKilled: this.#kills,
      leadersGivenUp: elected - this.#kills,
      clockJumps: this.#jumps,
      wrongFlagsRefused: this.#rejections,
      answersRead: responsesRead,
      complaints: this.#violations,
    };
  }

  async #startIdleAgents(agents: number): Promise<ChildProcess> {
    const plan: IdleAgentsPlan = { masters: this.#cluster.apis, agents, cpus: 1_000 };
    const child = fork(join(import.meta.dirname, "idle-agents.ts"), [JSON.stringify(plan)]);
    child.once("exit", (code) => {
      if (code !== 0) this.#violations.push(`the idle agents exited with code ${code}`);
    });
    await once(child, "message");
    return child;
  }

  /** Injects the faults in rotation, each at least once, while jobs run. */
  async #injectFaults(): Promise<void> {
    const until = performance.now() + this.#plan.seconds * 1_000;
    const isDone = (): boolean => performance.now() >= until;
    const jobs = this.#runJobs(isDone);
    const faults = [() => this.#jumpClock(), () => this.#restartWithWrongFlags(), () => this.#killLeader()];
    for (let round = 0; round < faults.length || !isDone(); round++) {
      await faults[round % faults.length]?.();
      await new Promise((resolve) => setTimeout(resolve, REST_MS));
    }
    await jobs;
    await this.#setClockOffset(0);
  }

  async #runJobs(isDone: () => boolean): Promise<void> {
    do {
      const framework = new Framework({
        masters: this.#cluster.apis,
        name: `job-${this.#jobs + 1}`,
        offerConstraints: { "*": [[IDLE]] },
      });
      await framework.start();
      const requests = Array.from({ length: this.#plan.jobTasks }, (_, i) => ({
        id: `t${i}`,
        cpus: 0.01,
        mem: 1,
        command: "true",
      }));
      const outcomes = await runTasks(framework, requests, { attemptsMax: 1 });
      const wrong = outcomes.filter(({ status }) => status.state !== "TASK_FINISHED");
      for (const { taskId, status } of wrong.slice(0, 3)) {
        this.#violations.push(`job ${this.#jobs + 1}: ${taskId} is ${status.state} ${status.message ?? ""}`);
      }
      await framework.stop({ teardown: true });
      this.#jobs += 1;
      this.#plan.log(`job ${this.#jobs}: ${outcomes.length} tasks terminated`);
    } while (!isDone());
  }

  async #jumpClock(): Promise<void> {
    await this.#setClockOffset(JUMPS_MS[this.#jumps % JUMPS_MS.length] ?? 0);
    this.#jumps += 1;
  }

  /** Sets the clock offset of all masters and real agents. */
  async #setClockOffset(ms: number): Promise<void> {
    this.#plan.log(`clocks are ${ms / HOUR_MS} h ahead`);
    await writeFile(join(this.#dir, "next"), String(ms));
    await rename(join(this.#dir, "next"), join(this.#dir, "ahead"));
  }

  /** An agent with fewer resources than its tasks use must refuse to start and leave the tasks running. */
  async #restartWithWrongFlags(): Promise<void> {
    const [agent] = this.#cluster.agents;
    if (agent === undefined) throw new Error("there is no real agent");
    await agent.stop("SIGTERM");
    const [program = "", ...rest] = TEPUI_COMMAND;
    const args = ["agent", "--master", this.#cluster.apis.join(), "--port", agent.api.split(":")[1] ?? ""];
    args.push(
      "--work-dir",
      join(this.#cluster.dataDirectory, agent.name),
      "--resources",
      "cpus:0.02;mem:8192",
    );
    args.push("--runtime", "process");
    const wrong = spawn(program, [...rest, ...args], { stdio: "ignore" });
    const [code] = await once(wrong, "exit");
    if (code === 0 || code === null) this.#violations.push(`the misconfigured agent exited with ${code}`);
    else this.#rejections += 1;
    this.#plan.log(`the misconfigured agent exited with ${code}`);
    agent.start();
  }

  async #killLeader(): Promise<void> {
    const leader = await this.#cluster.leader();
    const term = await this.#term();
    await leader.stop("SIGKILL");
    this.#kills += 1;
    const killed = performance.now();
    await eventually("the next leader", async () => (await this.#term()) > term, TIMEOUT_MS);
    this.#plan.log(`leader killed; new leader after ${Math.round(performance.now() - killed)} ms`);
    leader.start();
  }

  /** Counts elections in the masters' logs. Terms would overcount, because a split vote elects no leader. */
  async #leadersElected(): Promise<number> {
    await this.#term();
    const logs = this.#cluster.masters.map(({ name }) =>
      join(this.#cluster.dataDirectory, "logs", `${name}.log`),
    );
    const texts = await Promise.all(logs.map((path) => readFile(path, "utf8")));
    return texts
      .join("\n")
      .split("\n")
      .filter((line) => ELECTED.test(line)).length;
  }

  async #term(): Promise<number> {
    return eventually("a leader", async () => {
      const { api } = await this.#cluster.leader();
      const status = (await getJson(`http://${api}/tepui/v1/status`)) as { term: number; ready: boolean };
      return status.ready ? status.term : undefined;
    });
  }
}
