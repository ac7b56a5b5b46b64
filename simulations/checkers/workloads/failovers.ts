// Silences or stalls the leading master, and checks what its clients do: they follow an election, and only an election.
import { LEADER_PATH } from "../../../src/contract/election/protocol.ts";
import type { Transport } from "../../../src/frameworks/sdk/platform.ts";
import { Store } from "../../../src/frameworks/sdk/store.ts";
import type { Random } from "../../../src/kernel/ports.ts";
import { between, pick, seededRandom } from "../../../src/kernel/random.ts";
import type { ClusterState } from "../../../src/state/model.ts";
import type { ClusterEnvironment } from "../../../src/testkit/machines/machine.ts";
import { type MasterMachine, membersOf } from "../../../src/testkit/machines/master-machine.ts";
import { SimTransport } from "../../../src/testkit/machines/sdk-transport.ts";
import { SimClock } from "../../../src/testkit/virtual/sim-clock.ts";
import { type Check, createCheck } from "../check.ts";
import type { ClusterView } from "./view.ts";

const checkFollow: Check = createCheck("clients-follow");
const checkStay: Check = createCheck("clients-stay");

/** This world's election timeout is 1 to 2 s, and a vote can be split. */
const AFTER_FAULT_MS = 9_000;
const AFTER_ELECTION_MS = 2_000;
/** Shorter than every timeout of a client. */
const SILENCE_MS = 9_500;
const POLL_MS = 100;

interface Context extends ClusterEnvironment {
  readonly masters: readonly MasterMachine[];
  readonly view: ClusterView;
  guard(check: () => void): void;
}

export class Failovers {
  readonly #context: Context;
  readonly #random: Random;
  readonly #clock: SimClock;
  readonly #store: Store;
  /** Failed requests and new watches. */
  #interruptions = 0;
  #writes = 0;
  #acknowledged = 0;
  #watched = 0;
  #isBusy = false;

  constructor(context: Context) {
    const { loop, network, options } = context;
    const [life, random] = [{ name: "client", alive: true }, seededRandom(`${options.seed} failovers`)];
    const clock = new SimClock({ loop, life, oscillator: { rate: 1, wallOffsetMs: 0 }, random });
    const transport = new SimTransport(network.port(life.name, life), clock);
    const counting: Transport = {
      request: (request) => {
        const response = transport.request(request);
        if (request.isStream === true) this.#interruptions++;
        else if (!request.path.startsWith(LEADER_PATH)) response.catch(() => this.#interruptions++);
        return response;
      },
      close: () => transport.close(),
    };
    const masters = membersOf(options).map(({ apiAddress }) => apiAddress);
    [this.#context, this.#random, this.#clock] = [context, random, clock];
    this.#store = new Store({
      masters,
      name: "failovers",
      platform: { clock, random, connect: () => counting },
    });
    void this.#watch();
  }

  /** Does nothing while the last fault lasts. */
  inject(): void {
    const leader = this.#leader();
    if (this.#isBusy || leader === undefined) return;
    this.#isBusy = true;
    this.#context.view.changes.touch("failover");
    const fault = pick(this.#random, ["freeze", "power", "link", "busy"] as const);
    void (fault === "busy" ? this.#stall(leader) : this.#silence(leader, fault))
      .then(() => this.#sleep(AFTER_ELECTION_MS))
      .then(() => (this.#isBusy = false));
  }

  whyUndecided(): string | null {
    return this.#isBusy ? "a fault of the leader lasts" : null;
  }

  async #silence(old: MasterMachine, fault: "freeze" | "power" | "link"): Promise<void> {
    const { network, view, guard } = this.#context;
    const clients = connectionsOf(old);
    const heal = fault === "link" ? network.partition(new Set([old.name])) : () => old.start();
    if (fault === "freeze") old.pause(SILENCE_MS);
    if (fault === "power") old.losePower();
    const ended = this.#sleep(SILENCE_MS).then(heal);
    this.#write();
    let electedMs: number | undefined;
    for (let ms = 0; ; ms += POLL_MS) {
      const leader = this.#leader(old);
      if (leader !== undefined) electedMs ??= ms;
      const back = connectionsOf(leader);
      const waiting = [...[...clients.keys()].filter((id) => !back.has(id)), ...this.#waiting()];
      if (waiting.length === 0) break;
      if (ms > Math.min(AFTER_FAULT_MS, (electedMs ?? ms) + AFTER_ELECTION_MS)) {
        guard(() =>
          checkFollow(false, "clients still wait for a silent leader", () => ({ ms, electedMs, waiting })),
        );
        break;
      }
      await this.#sleep(POLL_MS);
    }
    view.note("clients leave a silent leader");
    await ended;
  }

  /** Raft's thread goes on, so there is no election. */
  async #stall(leader: MasterMachine): Promise<void> {
    const { view, guard } = this.#context;
    const [before, interruptions, term] = [
      connectionsOf(leader),
      this.#interruptions,
      leader.master?.status().term,
    ];
    const ms = between(this.#random, 1_000, 5_000);
    leader.blockStateThread(ms);
    this.#write();
    await this.#sleep(ms + AFTER_ELECTION_MS);
    if (this.#leader()?.master?.status().term !== term) return;
    const after = connectionsOf(leader);
    const lost = [...before].filter(([id, connection]) => after.get(id) !== connection).map(([id]) => id);
    const client = [...this.#waiting(), ...(this.#interruptions > interruptions ? ["an interruption"] : [])];
    guard(() =>
      checkStay(lost.length + client.length === 0, "a busy leader lost clients", () => ({ lost, client })),
    );
    view.note("a busy leader keeps its clients");
  }

  #waiting(): readonly string[] {
    return [
      ...(this.#acknowledged < this.#writes ? ["a write"] : []),
      ...(this.#watched < this.#writes ? ["a watch"] : []),
    ];
  }

  #write(): void {
    const count = ++this.#writes;
    void this.#store.change({ put: { count: `${count}` } }).then(() => (this.#acknowledged = count));
  }

  async #watch(): Promise<void> {
    for await (const event of this.#store.watch())
      for (const { value } of event.kind === "listing" ? event.entries : event.put)
        this.#watched = Number(value);
  }

  #leader(except?: MasterMachine): MasterMachine | undefined {
    return this.#context.masters.find((each) => each !== except && each.master?.status().ready === true);
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#clock.after(ms, resolve));
  }
}

/** The connection of each connected agent and framework. */
function connectionsOf(leader: MasterMachine | undefined): ReadonlyMap<string, string> {
  const state: ClusterState | undefined = leader?.master?.state();
  const clients = [...(state?.agents.values() ?? []), ...(state?.frameworks.values() ?? [])];
  return new Map(
    clients.flatMap(({ id, connection }) =>
      connection.kind === "connected"
        ? [[id, "streamId" in connection ? connection.streamId : connection.connectionId] as const]
        : [],
    ),
  );
}
