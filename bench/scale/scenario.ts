// The phases of one cluster, in order.
import { setTimeout as sleep } from "node:timers/promises";
import { DEFAULT_MAXIMA } from "../../src/access/workload-policy.ts";
import { UNWATCHED_DELAY_MS, WATCHING_AGENTS_MIN } from "../../src/contract/network-table/limits.ts";
import { assert, assertDefined } from "../../src/kernel/assert.ts";
import { now, progress } from "../fleet/progress.ts";
import type { AgentFunctions } from "./agents-process.ts";
import type { ScaleCluster } from "./cluster.ts";
import type { Phases } from "./phases.ts";
import { PROBE_NAMESPACE, probeDuring } from "./probes.ts";
import {
  appOf,
  BATCH_TASK_MS,
  instancesOf,
  jobOf,
  NAMESPACES,
  namespaceAt,
  realAgentApps,
  servicesOf,
  TASKS_PER_RUN,
  updatedServicesOf,
  WAITING_TASKS_PER_AGENT,
} from "./workload.ts";

/** The share of the agents that must have a batch task. */
const SETTLED_SHARE = 0.99;
/** The network counts as settled after this time without a frame. */
const QUIET_MS = 2_000;
/** These are shares of the window. The warm-up keeps the deployment's snapshot and compilation out of the steady state. */
const WARM_UP_SHARE = 0.5;
const IDLE_SHARE = 0.5;
const SLOW_POLL_MS = 1_000;
const REQUESTS_AT_ONCE = 25;
/** The default of 2,000 tasks and addresses is too low for a fiftieth of 4,000 agents. */
const RAISED_LIMITS = { ...DEFAULT_MAXIMA, tasks: 10_000, addresses: 10_000 };

export type Figures = Awaited<ReturnType<Scenario["run"]>>;

export class Scenario {
  readonly #cluster: ScaleCluster;
  readonly #phases: Phases;
  readonly #agents: number;
  readonly #windowMs: number;
  /** The instances that should run on emulated agents. */
  #instances = 0;
  #runs = 0;
  /** Of the updated services. */
  #version = 0;
  #submitter: NodeJS.Timeout | undefined;

  /** @param windowMs the length of the steady state. Rolling updates are repeated for as long */
  constructor(cluster: ScaleCluster, phases: Phases, agents: number, windowMs: number) {
    this.#windowMs = windowMs;
    this.#cluster = cluster;
    this.#phases = phases;
    this.#agents = agents;
  }

  async run() {
    const phases = this.#phases;
    try {
      await phases.run("registration", () => this.#register());
      const tlsAlone = await phases.run("failover with TLS alone", () => this.#killLeader());
      await phases.run("first restart", () => this.#restartMaster());
      await phases.run("namespaces", () => this.#createNamespaces());
      const token = await this.#cluster.createToken(`kim --namespace ${PROBE_NAMESPACE} --role developer`);
      await phases.run("network", () => this.#joinNetwork());
      await phases.run("queue", () => this.#fillQueue());
      await phases.runCounted("deployment", () => this.#deploy());
      const spread = await phases.run("spread", () => this.#readSpread());
      await phases.run("warm-up", () => sleep(WARM_UP_SHARE * this.#windowMs));
      await phases.runCounted("steady state", () => sleep(this.#windowMs));
      const update = await phases.runCounted("rolling update", () => this.#update());
      const probes = await phases.runCounted("update with probes", () =>
        probeDuring(this.#update(), this.#cluster, this.#phases, token),
      );
      await phases.run("settling", () => this.#settle());
      await phases.runCounted("idle", () => sleep(IDLE_SHARE * this.#windowMs));
      const oneEnd = await phases.run("one instance ends", () => this.#endOnlyOneInstance());
      const namespace = await phases.run("new namespace", () =>
        this.#withNetworkBytes(() => this.#addNamespace()),
      );
      const failover = await phases.run("failover", () => this.#withNetworkBytes(() => this.#failOver()));
      await phases.run("restart of a master", () => this.#restartMaster());
      const zone = await phases.runCounted("loss of a zone", () => this.#loseZone());
      const { diskMb } = await phases.run("verification", () => this.#verify());
      return {
        agents: this.#agents,
        tlsAlone,
        spread,
        update,
        probes,
        oneEnd,
        namespace,
        failover,
        zone,
        diskMb,
        costs: phases.costs,
        counts: phases.counts,
      };
    } finally {
      clearInterval(this.#submitter);
    }
  }

  async #register(): Promise<void> {
    const { fleet, authority, masters, servicesApi } = this.#cluster;
    await fleet.call("issueCertificates", authority, this.#agents);
    await fleet.call(
      "register",
      masters.map(({ address }) => `${address}:5050`),
    );
    await this.#retry(() => servicesApi("GET", "/v1/jobs"));
    await sleep(QUIET_MS);
  }

  async #killLeader() {
    const { fleet, unit, leader } = this.#cluster;
    const master = unit(leader(), "master");
    const killedAt = now();
    await master.stop("SIGKILL");
    await this.#phases.until(async () =>
      (await fleet.call("registrationTimes")).every((at) => at > killedAt),
    );
    const lastAt = (await fleet.call("registrationTimes")).reduce((a, b) => Math.max(a, b));
    return { allBackSeconds: (lastAt - killedAt) / 1_000 };
  }

  async #restartMaster(): Promise<void> {
    const { masters, unit, leader, metric, startMaster } = this.#cluster;
    const stopped = assertDefined(
      masters.find((each) => unit(each, "master").pid() === undefined),
      "a stopped master",
    );
    const index = await metric(leader(), "tepui_raft_commit_index");
    await startMaster(stopped);
    await this.#phases.until(
      async () => (await metric(stopped, "tepui_raft_commit_index").catch(() => 0)) >= index,
      SLOW_POLL_MS,
    );
  }

  /** Only the real agent is on the network yet, so these services fill it. */
  async #createNamespaces(): Promise<void> {
    const { masterApi, servicesApi } = this.#cluster;
    await inBatches(NAMESPACES, (name) =>
      masterApi("POST", "/tepui/v1/namespaces", { name, policy: { max: RAISED_LIMITS } }),
    );
    await inBatches(NAMESPACES, (name) => this.#retry(() => servicesApi("POST", "/v1/jobs", jobOf(name))));
    await inBatches(realAgentApps(), (app) => servicesApi("POST", "/v2/apps", app));
    await this.#untilDeployed();
  }

  async #joinNetwork(): Promise<void> {
    const { fleet, clients, masters, leader } = this.#cluster;
    await fleet.call("joinNetwork");
    await this.#untilFleet(({ joined }) => joined === this.#agents);
    await clients.call(
      "startReaders",
      masters.map(({ address }) => address),
      assertDefined(
        masters.find((each) => each !== leader()),
        "a follower",
      ).address,
    );
  }

  async #fillQueue(): Promise<void> {
    const length = Math.ceil((this.#agents * (1 + WAITING_TASKS_PER_AGENT)) / TASKS_PER_RUN);
    await inBatches(Array.from({ length }), () => this.#submitRun());
    await this.#untilFleet(({ batch }) => batch >= this.#agents);
    await this.#setQueueMoving(true);
  }

  #submitRun(): Promise<string> {
    return this.#cluster.servicesApi("POST", `/v1/jobs/${namespaceAt(this.#runs++)}.batch/runs`);
  }

  /** Runs are submitted as fast as they finish. */
  async #setQueueMoving(isMoving: boolean): Promise<void> {
    clearInterval(this.#submitter);
    if (isMoving)
      this.#submitter = setInterval(
        () => this.#submitRun().catch(progress),
        (BATCH_TASK_MS * TASKS_PER_RUN) / this.#agents,
      );
    await this.#cluster.fleet.call("letBatchTasksFinish", isMoving);
  }

  async #deploy(): Promise<void> {
    const services = servicesOf(this.#agents);
    this.#instances = instancesOf(services);
    await inBatches(services, (service) =>
      this.#retry(() => this.#cluster.servicesApi("PUT", `/v2/apps${service.id}?force=true`, appOf(service))),
    );
    await this.#untilDeployed();
  }

  /** The most instances of a service that the loss of one agent would take. */
  async #readSpread() {
    const { tasks }: { tasks: { appId: string; slaveId: string }[] } = JSON.parse(
      await this.#cluster.servicesApi("GET", "/v2/tasks"),
    );
    const stacks = Map.groupBy(tasks, ({ appId, slaveId }) => `${appId} ${slaveId}`);
    return { mostOnOneAgent: stacks.values().reduce((most, { length }) => Math.max(most, length), 0) };
  }

  async #update() {
    const { servicesApi } = this.#cluster;
    const services = updatedServicesOf(this.#agents);
    const startedAt = now();
    let rounds = 0;
    while (now() - startedAt < this.#windowMs) {
      rounds++;
      this.#version++;
      await inBatches(services, (service) =>
        servicesApi("PUT", `/v2/apps${service.id}`, appOf(service, this.#version)),
      );
      await this.#phases.until(
        async () =>
          (await servicesApi("GET", "/v2/deployments").catch(progress))?.includes("/app-") === false,
        SLOW_POLL_MS,
      );
    }
    return { instances: instancesOf(services), rounds, secondsEach: (now() - startedAt) / 1_000 / rounds };
  }

  async #settle(): Promise<void> {
    await this.#setQueueMoving(false);
    await this.#untilDeployed();
    // The services may have filled a few agents between two batch tasks.
    await this.#untilFleet(({ batch }) => batch >= SETTLED_SHARE * this.#agents);
    if (this.#agents >= WATCHING_AGENTS_MIN) await sleep(UNWATCHED_DELAY_MS);
    await this.#untilQuiet();
    await this.#phases.until(() => this.#cluster.fleet.call("haveOneTable"));
  }

  /** The measurement is repeated if a preemption in the queue coincides with it. */
  async #endOnlyOneInstance() {
    const count = async () => (await this.#cluster.fleet.call("status")).launchesAndEnds;
    for (let attempt = 1; ; attempt++) {
      const before = await count();
      const result = await this.#withNetworkBytes(() => this.#scaleDownBy(attempt));
      if ((await count()) === before + 1) return { ...result, attempt };
      await this.#untilQuiet();
    }
  }

  /** @param ended since the deployment */
  async #scaleDownBy(ended: number): Promise<object> {
    const { id, instances } = assertDefined(servicesOf(this.#agents)[0], "the large service");
    await this.#cluster.servicesApi("PUT", `/v2/apps${id}`, { instances: instances - ended });
    this.#instances--;
    await this.#untilDeployed();
    return {};
  }

  async #addNamespace() {
    await this.#cluster.masterApi("POST", "/tepui/v1/namespaces", { name: "newcomer" });
    return await this.#startInstance("/newcomer/first");
  }

  async #failOver() {
    const [back, started] = await Promise.all([this.#killLeader(), this.#startInstance("/newcomer/second")]);
    return { ...back, ...started };
  }

  /** An agent that receives this instance's row has also received whatever the leader had to send before it. */
  async #startInstance(id: string) {
    const { servicesApi, fleet } = this.#cluster;
    const sentAt = now();
    await this.#retry(() => servicesApi("PUT", `/v2/apps${id}?force=true`, appOf({ id, instances: 1 })));
    this.#instances++;
    await this.#untilFleet(({ healthy }) => healthy === this.#instances);
    return { startSeconds: (assertDefined(await fleet.call("runningAt", id), "a start") - sentAt) / 1_000 };
  }

  /** Adds the most bytes of network frames that any agent received. Every agent must receive some. */
  async #withNetworkBytes<Result extends object>(change: () => Promise<Result>) {
    const { fleet } = this.#cluster;
    const before = await fleet.call("networkBytes");
    const received = async () =>
      (await fleet.call("networkBytes")).map((bytes, at) => bytes - (before[at] ?? 0));
    const result = await change();
    await this.#phases.until(async () => (await received()).every((bytes) => bytes > 0));
    await this.#untilQuiet();
    return { ...result, networkBytes: (await received()).reduce((a, b) => Math.max(a, b)) };
  }

  async #loseZone() {
    const { fleet } = this.#cluster;
    await fleet.call("loseZone");
    const lostAt = now();
    const left = await fleet.call("status");
    await this.#setQueueMoving(true);
    await this.#untilFleet(({ healthy }) => healthy > left.healthy);
    const firstHealthySeconds = (now() - lostAt) / 1_000;
    await this.#untilFleet(({ healthy }) => healthy >= this.#instances);
    return { firstHealthySeconds };
  }

  /** Checks that every ingredient took part. */
  async #verify() {
    const { fleet, clients, masters, realAgent, metric, leader } = this.#cluster;
    await this.#phases.until(async () => {
      const programmed = new Set((await realAgent.run("nft list ruleset")).match(/\d+\.\d+\.\d+\.\d+/g));
      return (await fleet.call("backends")).every((address) => programmed.has(address));
    }, SLOW_POLL_MS);
    const readers = await clients.call("readerOutcomes");
    for (const [name, { succeeded, failed, lastError }] of Object.entries(readers))
      assert(succeeded > failed, `${name} failed: ${lastError}`);
    const waiting = await metric(leader(), "tepui_tasks_waiting");
    assert(waiting > 0, "the queue is empty");
    // A file may be deleted while du reads the directory.
    const sizes = await Promise.all(
      masters.map((each) => each.run("du -sm /var/lib/tepui/master 2>/dev/null || true")),
    );
    const diskMb = sizes.reduce((most, size) => Math.max(most, Number.parseInt(size, 10)), 0);
    return { readers, waiting, diskMb, storeCharacters: await metric(leader(), "tepui_store_characters") };
  }

  #untilFleet(condition: (status: ReturnType<AgentFunctions["status"]>) => boolean): Promise<void> {
    return this.#phases.until(async () => condition(await this.#cluster.fleet.call("status")));
  }

  async #untilDeployed(): Promise<void> {
    await this.#untilFleet(({ healthy }) => healthy === this.#instances);
    await this.#phases.until(
      async () => (await this.#cluster.servicesApi("GET", "/v2/deployments").catch(progress)) === "[]",
      SLOW_POLL_MS,
    );
  }

  #untilQuiet(): Promise<void> {
    let last = { networkBytes: -1, at: 0 };
    return this.#untilFleet(({ networkBytes }) => {
      if (networkBytes !== last.networkBytes) last = { networkBytes, at: now() };
      return now() - last.at >= QUIET_MS;
    });
  }

  #retry(request: () => Promise<unknown>): Promise<void> {
    const onFailure = (error: unknown): boolean => {
      progress(`  retrying after ${String(error).split("\n")[0]}`);
      return false;
    };
    return this.#phases.until(() => request().then(() => true, onFailure), SLOW_POLL_MS);
  }
}

async function inBatches<Item>(
  items: readonly Item[],
  send: (item: Item) => Promise<unknown>,
): Promise<void> {
  for (let at = 0; at < items.length; at += REQUESTS_AT_ONCE)
    await Promise.all(items.slice(at, at + REQUESTS_AT_ONCE).map(send));
}
