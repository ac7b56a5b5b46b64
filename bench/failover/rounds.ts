// One round: put the leader on a machine, check that every client works, silence the machine, and time the clients.
import { setTimeout as sleep } from "node:timers/promises";
import { assertDefined } from "../../src/kernel/assert.ts";
import { DEFAULT_TUNING } from "../../src/raft/limits.ts";
import type { Machine } from "../../test/machines/machine.ts";
import type { SetupCluster } from "../../test/machines/setup-cluster.ts";
import { eventually } from "../../test/support/cluster.ts";
import { type Client, type Requests, type Times, timeRequests } from "./probes.ts";

const CURL = "curl -fsS --max-time 2 --cacert $TEPUI_CA --cert $TEPUI_CERT --key $TEPUI_KEY";
const RECOVERY_TIMEOUT_MS = 120_000;
/** The masters would take a shorter silence for a slow machine, and lengthen the next round's election timeout. */
const FAULT_MS_MIN = DEFAULT_TUNING.electionCeilingMs + 1_000;

/** The masters are asked one after the other, while the log grows. */
const ENTRIES_BEHIND_MAX = 20;

export const FAULTS = ["freeze", "cut"] as const;
/** Whether the active services process is on the leader's machine. */
export const PLACEMENTS = ["apart", "together"] as const;

export interface Plan {
  readonly fault: (typeof FAULTS)[number];
  readonly placement: (typeof PLACEMENTS)[number];
}

export interface Round extends Plan {
  /** The same requests just before the fault. */
  readonly healthy: Times;
  readonly times: Times;
}

interface Status {
  readonly ready: boolean;
  readonly commitIndex: number;
  readonly appliedIndex: number;
}

export class Rounds {
  readonly #cluster: SetupCluster;
  readonly #clients: readonly Client[];
  readonly #limitMs: number;
  /** The machines in the order in which they were last silenced. */
  #turns: readonly Machine[];

  constructor(cluster: SetupCluster, clients: readonly Client[], limitMs: number) {
    this.#cluster = cluster;
    this.#clients = clients;
    this.#limitMs = limitMs;
    this.#turns = cluster.servers;
  }

  async run(plan: Plan): Promise<Round> {
    for (;;) {
      const [machine, services] = await this.#placeLeader(plan);
      const healthy = await timeRequests(await this.#prepare(machine), performance.now());
      const requests = await this.#prepare(machine);
      if ((await this.#leader()) !== machine || (await this.#activeServices()) !== services) {
        console.error("    starting over: the leader or the active services process has changed");
        await timeRequests(requests, performance.now());
        continue;
      }
      this.#turns = [...this.#turns.filter((each) => each !== machine), machine];
      const time = new Date().toISOString();
      console.error(`    ${time}: ${plan.fault} of ${machine.hostname}, services on ${services.hostname}`);
      return { ...plan, healthy, times: await this.#measure(plan, machine, requests) };
    }
  }

  async #prepare(leader: Machine): Promise<Requests> {
    const requests = await Promise.all(this.#clients.map((client) => client.prepare(leader)));
    return requests.reduce((all, each) => Object.assign(all, each), {});
  }

  /** A request that is still waiting at the limit gets its machine back, so that the next round can start. */
  async #measure({ fault }: Plan, machine: Machine, requests: Requests): Promise<Times> {
    const startMs = performance.now();
    const { timed } = await this.#whileSilent(fault, machine, async () => {
      const timed = timeRequests(requests, startMs);
      const limit = sleep(this.#limitMs, undefined, { ref: false });
      await Promise.all([Promise.race([timed, limit]), sleep(FAULT_MS_MIN)]);
      return { timed };
    });
    const bounded = (seconds: number) =>
      seconds * 1_000 < this.#limitMs ? seconds : Number.POSITIVE_INFINITY;
    return Object.fromEntries(
      Object.entries(await timed).map(([probe, seconds]) => [probe, bounded(seconds)]),
    );
  }

  async #whileSilent<Value>(
    fault: Plan["fault"],
    machine: Machine,
    work: () => Promise<Value>,
  ): Promise<Value> {
    if (fault === "freeze") return await machine.whileFrozen(work);
    const { network } = this.#cluster;
    await network.setLink(machine.hostname, false);
    return await work().finally(() => network.setLink(machine.hostname, true));
  }

  /** Waits for the recovery from the previous round. @returns the machines of the leader and the active services */
  #placeLeader({ placement }: Plan): Promise<readonly [Machine, Machine]> {
    const { servers } = this.#cluster;
    const place = async () => {
      const [leader, services] = await Promise.all([this.#leader(), this.#activeServices()]);
      if (leader === undefined) return false;
      const wanted = placement === "together" ? services : this.#turns.find((each) => each !== services);
      if (leader === wanted) return (await this.#hasAllAgents()) && ([leader, services] as const);
      await this.#asAdmin(
        `tepui members transfer m${servers.indexOf(assertDefined(wanted, "a machine")) + 1}`,
      );
      return false;
    };
    return eventually("the cluster to recover", place, RECOVERY_TIMEOUT_MS);
  }

  /** Undefined unless there is one leader, and all masters have caught up with it. */
  async #leader(): Promise<Machine | undefined> {
    const { servers } = this.#cluster;
    const urls = servers.map(({ address }) => `https://${address}:5050/tepui/v1/status`);
    const lines = await this.#asAdmin(`${CURL} -w '\\n' ${urls.join(" ")}`);
    const statuses: readonly Status[] = JSON.parse(`[${lines.trim().split(/\n+/).join(",")}]`);
    const leaders = servers.filter((_, i) => statuses[i]?.ready === true);
    const commit = Math.max(...statuses.map(({ commitIndex }) => commitIndex));
    const isCaughtUp = statuses.every(({ appliedIndex }) => appliedIndex > commit - ENTRIES_BEHIND_MAX);
    return leaders.length === 1 && isCaughtUp ? leaders[0] : undefined;
  }

  /** @throws Error unless all services processes name the same one */
  async #activeServices(): Promise<Machine> {
    const { servers } = this.#cluster;
    const urls = servers.map(({ address }) => `-o /dev/null https://${address}:5059/v2/leader`);
    const lines = await this.#asAdmin(`${CURL} -w '%header{x-marathon-leader}\\n' ${urls.join(" ")}`);
    const named = lines.trim().split("\n");
    const isNamed = ({ address }: Machine) =>
      named.filter((line) => line.includes(`${address}:`)).length === servers.length;
    return assertDefined(servers.find(isNamed), `one active services process in ${named.join(", ")}`);
  }

  async #hasAllAgents(): Promise<boolean> {
    const { slaves } = await this.#cluster.get<{ slaves: readonly { active: boolean }[] }>("/slaves");
    return slaves.filter(({ active }) => active).length === this.#cluster.servers.length;
  }

  #asAdmin(script: string): Promise<string> {
    return this.#cluster.workstation.run(script, { env: this.#cluster.admin });
  }
}
