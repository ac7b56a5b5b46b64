// One run of the Ceph world. Each round disturbs the service, which must serve again once the faults have ended.
import type { Random } from "../../../src/kernel/ports.ts";
import { chance, seededRandom } from "../../../src/kernel/random.ts";
import { allImages, cephHealthOf } from "../../../src/state/named-volumes/rbd/model.ts";
import { isRestoring } from "../../../src/state/restore/model.ts";
import { Drain } from "../../../src/testkit/faults/drain.ts";
import type { Cluster } from "../../../src/testkit/types.ts";
import type { ClusterWorld } from "../../../src/testkit/world.ts";
import { CephChecker } from "../../checkers/ceph.ts";
import { type Check, CheckFailure, createCheck } from "../../checkers/check.ts";
import { checkState } from "../../checkers/nothing-twice.ts";
import { CephFaults } from "./faults.ts";
import { type CephOptions, HARMLESS, LOSSES, type Round, STALLS } from "./options.ts";
import { Owner, SERVICE } from "./owner.ts";

const checkUndisturbed: Check = createCheck("ceph-undisturbed");

const TAKEOVER_MS_MAX = 15_000;
const FAILOVER_MS_MAX = 120_000;
const RECOVERY_MS_MAX = 180_000;
const STABLE_MS = 5_000;
const RELAPSES_MAX = 20;

export class Scenario {
  readonly checker: CephChecker;
  readonly faults: CephFaults;
  readonly #options: CephOptions;
  readonly #cluster: Cluster;
  readonly #world: ClusterWorld;
  readonly #owner: Owner;
  readonly #random: Random;

  constructor(options: CephOptions, cluster: Cluster, world: ClusterWorld) {
    this.#options = options;
    this.#cluster = cluster;
    this.#world = world;
    this.checker = new CephChecker(world);
    this.faults = new CephFaults(world, this.checker, seededRandom(`${options.seed} faults`));
    this.#random = seededRandom(`${options.seed} backups`);
    this.#owner = new Owner(cluster, world, options.volumes);
  }

  async play(): Promise<void> {
    for (const round of this.#options.rounds) await this.#playRound(round);
  }

  async #playRound({ causes, traps, backsUp }: Round): Promise<void> {
    const { ceph, trace } = this.#world;
    trace.line("scenario", `round: ${causes.join(", ")}`);
    if (backsUp) await this.faults.backUp();
    // No restore brings back a deleted image, and the task of a forgotten service would prevent the removal.
    if (causes.includes("recreate")) this.faults.backup = null;
    const [before] = this.checker.serving;
    const [holder, clients] = [before?.machine ?? "", [...ceph.clients]];
    const isOnly = (kinds: readonly string[]) =>
      traps.length === 0 && causes.length === 1 && causes.every((each) => kinds.includes(each));
    const isOutdated = causes.includes("restore") && !backsUp;
    this.faults.traps = traps;
    for (const cause of causes) await this.#cause(cause, holder);
    if (isOnly(LOSSES)) await this.#awaitTakeover(holder);
    if (isOnly(STALLS)) await this.#awaitMove(holder, FAILOVER_MS_MAX);
    await this.#settle();
    if (isOnly([...HARMLESS, "drain", "update"]))
      checkUndisturbed(
        !clients.some(({ address }) => ceph.blocklist.has(address)),
        "a healthy holder was fenced",
        () => ({ causes }),
      );
    // The owner deploys again if the backup lacks the service.
    if (isOnly(HARMLESS) && !isOutdated)
      checkUndisturbed(before?.waitStatus === null, "the holder's task was stopped", () => ({ causes }));
  }

  async #cause(cause: Round["causes"][number], holder: string): Promise<void> {
    const { ceph } = this.#world;
    if (cause === "update") await this.#owner.deploy();
    else if (cause === "recreate") await this.#recreate();
    else if (cause === "drain") this.#drain(holder);
    else if (cause === "foreign fence") for (const { address } of ceph.clients) ceph.blocklist.add(address);
    else this.faults.inject(cause, holder);
  }

  #drain(agent: string): void {
    const drain = new Drain(this.#world, agent, true);
    this.faults.after(TAKEOVER_MS_MAX, () => drain.end());
  }

  /** The new volumes have the names of the old ones, whose deletion is still going on. */
  async #recreate(): Promise<void> {
    for (const image of this.#world.ceph.images.keys()) this.checker.removed.add(image);
    await this.#owner.removeAll();
    await this.faults.backUp();
    await this.#owner.deploy();
    if (chance(this.#random, 0.3)) return;
    // This backup calls the volumes new, and knows no holder.
    await this.#world.operator.until(() => this.#world.state().namedVolumes.size > 0, STABLE_MS);
    await this.faults.backUp();
  }

  async #awaitTakeover(holder: string): Promise<void> {
    const isUnreachable = () =>
      [...this.#world.state().agents.values()].some(({ connection }) => connection.kind === "unreachable");
    await this.#world.operator.until(() => isUnreachable() || this.faults.active === 0);
    await this.#awaitMove(holder, TAKEOVER_MS_MAX);
  }

  async #awaitMove(holder: string, timeoutMs: number): Promise<void> {
    const hasMoved = () => this.checker.serving.some(({ machine }) => machine !== holder);
    await this.#within(
      timeoutMs,
      () => (hasMoved() ? null : "no other agent serves"),
      () => this.faults.active === 0,
    );
  }

  async #settle(): Promise<void> {
    const { operator } = this.#world;
    const hasFaults = () => this.faults.active > 0;
    let relapses = 0;
    do {
      if (++relapses > RELAPSES_MAX)
        throw new CheckFailure("ceph-service-returns", "the service keeps failing", {});
      await operator.until(() => !hasFaults());
      await this.#within(RECOVERY_MS_MAX, () => this.#whyNotReady(), hasFaults);
      if (!hasFaults() && (await this.#owner.isForgotten())) await this.#owner.deploy();
      await this.#within(RECOVERY_MS_MAX, () => this.#whyNotServing(), hasFaults);
    } while (await operator.until(() => hasFaults() || this.#whyNotServing() !== null, STABLE_MS));
    this.faults.traps = [];
    checkState(this.#world.state());
  }

  #whyNotReady(): string | null {
    const world = this.#world;
    if (!world.isReady() || isRestoring(world.state())) return "the agents have not returned";
    return world.builtIns.active === undefined ? "no services process is active" : null;
  }

  #whyNotServing(): string | null {
    const { agents, ceph } = this.#world;
    const { serving } = this.checker;
    if (serving.length === 0) return "no write is acknowledged";
    if (agents.flatMap(({ runtime }) => runtime.running()).length > 1) return "a second task still runs";
    const state = this.#world.state();
    if (cephHealthOf(state).excludedAgentIds.length > 0) return "an agent stays excluded";
    if (allImages(state).some(({ place }) => place.rbd.isStalled)) return "a volume still counts as stalled";
    const holders = allImages(state).map(({ place }) => place.rbd.holder?.address);
    if ([...ceph.clients].some(({ address }) => !holders.includes(address)))
      return "a client that is not the holder stays attached";
    return this.checker.undeleted().length > 0 ? "the image of a removed volume remains" : null;
  }

  async #within(timeoutMs: number, whyNot: () => string | null, isExcused: () => boolean): Promise<void> {
    const world = this.#world;
    if (await world.operator.until(() => isExcused() || whyNot() === null, timeoutMs)) return;
    throw new CheckFailure("ceph-service-returns", `${whyNot()} after ${timeoutMs / 1_000} s`, {
      why: this.#cluster.why(SERVICE),
      volumes: [...world.state().namedVolumes.values()],
      clients: [...world.ceph.clients],
      images: [...world.ceph.images],
    });
  }
}
