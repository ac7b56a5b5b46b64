// Checks Ceph volumes by what happens in Ceph. Every running container keeps writing to its volumes, and Ceph
// acknowledges a write unless the client is fenced. A client caches what the image had when it attached.
import { CLIENT_KEY_PREFIX } from "../../src/agents/volumes/rbd/images.ts";
import { allImages } from "../../src/state/named-volumes/rbd/model.ts";
import type { CephStep, SimCephClient } from "../../src/testkit/virtual/sim-ceph.ts";
import type { SimContainer } from "../../src/testkit/virtual/sim-runtime.ts";
import type { ClusterWorld } from "../../src/testkit/world.ts";
import { CheckFailure } from "./check.ts";

const WRITE_INTERVAL_US = 500_000;
const LIFE = { name: "checker", alive: true };

export class CephChecker {
  writes = 0;
  /** The containers whose latest writes were all acknowledged. */
  serving: readonly SimContainer[] = [];
  /** The images of the volumes that the user has removed. */
  readonly removed = new Set<string>();
  readonly #world: ClusterWorld;
  /** The number of acknowledged writes, by image. */
  readonly #stored = new Map<string, number>();
  readonly #cached = new Map<SimCephClient, number>();
  /** The image that has each volume's writes. */
  readonly #images = new Map<string, string>();
  /** The clients that have written and have not detached. Those of a dead machine may have writes in flight. */
  readonly #writers = new Set<SimCephClient>();
  /** The addresses that a log has had as holders. */
  readonly #recorded = new Set<string>();
  /** A restored log may take one of these addresses for the holder, although it has a successor. */
  #beforeRestore = new Set<string>();

  constructor(world: ClusterWorld) {
    this.#world = world;
    this.#writeForever();
  }

  beforeRestore(): void {
    this.#beforeRestore = new Set(this.#recorded);
  }

  /** The removed images that still have their data. A stale contender may create an empty one again. */
  undeleted(): readonly string[] {
    return [...this.removed].filter((image) => this.#stored.has(image));
  }

  /** Applies a step, and checks it if it succeeds. */
  observe<Value>({ name, machine, subject }: CephStep, apply: () => Value): Value {
    const { ceph, trace } = this.#world;
    const before = ceph.clientOf(machine, subject);
    trace.line(machine, `Ceph ${name} ${subject}`);
    this.readHolders();
    const value = apply();
    const client = before ?? ceph.clientOf(machine, subject);
    if (name === "fence") this.#checkFence(machine, subject);
    if (name === "format" || name === "remove") this.#checkErasure(name, subject);
    if (client === undefined) return value;
    if (name === "attach") this.#cached.set(client, this.#stored.get(subject) ?? 0);
    if (name === "format" || name === "mount") this.#addWriter(client);
    if (name === "detach") this.#writers.delete(client);
    return value;
  }

  /** Call it before a master dies. */
  readHolders(): void {
    for (const { master } of this.#world.masters)
      for (const { place } of master === null ? [] : allImages(master.state()))
        if (place.rbd.holder !== null) this.#recorded.add(place.rbd.holder.address);
  }

  #addWriter(client: SimCephClient): void {
    const { blocklist } = this.#world.ceph;
    this.#writers.add(client);
    const writers = [...this.#writers].filter(
      ({ image, address }) => image === client.image && !blocklist.has(address),
    );
    if (writers.length > 1) this.#fail("ceph-one-writer", "an image has two writers", { writers });
    if (!this.#recorded.has(client.address))
      this.#fail("ceph-one-writer", "a client writes that the log has never recorded", { client });
  }

  #checkErasure(step: "format" | "remove", image: string): void {
    if (this.#stored.delete(image) && !this.removed.has(image))
      this.#fail("ceph-data", `an image with data was ${step === "format" ? "formatted" : "deleted"}`, {
        image,
      });
  }

  #checkFence(machine: string, address: string): void {
    const state = this.#world.leader()?.master?.state();
    const held = state && allImages(state).find(({ place }) => place.rbd.holder?.address === address);
    if (held === undefined || held.place.hostname === machine || this.#beforeRestore.has(address)) return;
    const { persistenceId, rbd } = held.place;
    const epoch = this.#world.ceph.images.get(persistenceId)?.metadata[CLIENT_KEY_PREFIX + address];
    if (Number(epoch) === rbd.epoch)
      this.#fail("ceph-undisturbed", "a stale contender fenced the current holder", { machine, rbd });
  }

  #writeForever(): void {
    const { agents, loop, ceph } = this.#world;
    this.serving = agents
      .filter(({ name, life }) => (life?.pausedUntil ?? 0) <= loop.now && !ceph.cutOff.has(name))
      .flatMap(({ runtime }) => runtime.running())
      .filter(({ machine, spec: { volumes = [] } }) =>
        volumes
          .map(({ source, named }) => named === undefined || this.#write(machine, named.name, source))
          .every(Boolean),
      );
    const tasks = this.serving.map(({ taskId }) => taskId);
    if (tasks.length > 1) this.#fail("ceph-one-writer", "two tasks write to one volume", { tasks });
    loop.schedule(WRITE_INTERVAL_US, LIFE, () => this.#writeForever());
  }

  /** Returns whether Ceph acknowledges the write. */
  #write(machine: string, volume: string, source: string): boolean {
    const { ceph } = this.#world;
    const image = source.split("/").at(-2) ?? "";
    const client = ceph.clientOf(machine, image);
    if (!client?.isMounted) this.#fail("ceph-data", "a task runs without its mount", { machine, source });
    if (client === undefined || ceph.blocklist.has(client.address) || this.removed.has(image)) return false;
    if (ceph.blocks(machine, image) || ceph.images.get(image)?.errors !== undefined) return false;
    const [stored, cached] = [this.#stored.get(image) ?? 0, this.#cached.get(client)];
    const earlier = this.#images.get(volume) ?? image;
    if (cached !== stored || (earlier !== image && !this.removed.has(earlier)))
      this.#fail("ceph-data", "a task's volume lacks acknowledged writes", {
        client,
        earlier,
        stored,
        cached,
      });
    this.#images.set(volume, image);
    this.#stored.set(image, stored + 1);
    this.#cached.set(client, stored + 1);
    this.writes += 1;
    return true;
  }

  /** An agent would take an exception for a failed step. */
  #fail(...failure: ConstructorParameters<typeof CheckFailure>): void {
    this.#world.loop.schedule(0, LIFE, () => {
      throw new CheckFailure(...failure);
    });
  }
}
