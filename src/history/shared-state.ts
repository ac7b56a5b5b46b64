// A state that shares its tasks, agents and immutable objects with its forks, and copies a task or an agent just before
// an event changes it. A fork therefore costs little more than a copy of the Maps that hold them.
import type { AllocatorState } from "../allocator/index.ts";
import type { AgentId } from "../kernel/ids.ts";
import { AllocatorCopyOnWrite } from "../state/checkpoint/allocator-copy-on-write.ts";
import { BeforeImages } from "../state/checkpoint/before-images.ts";
import { copyAgentEntry, copyTask } from "../state/checkpoint/copy.ts";
import { CopyOnWrite } from "../state/checkpoint/copy-on-write.ts";
import { preserveTouched } from "../state/checkpoint/touched.ts";
import type { Entry } from "../state/codec.ts";
import { evolve } from "../state/evolve.ts";
import type { Agent, ClusterState, Framework, Offer, Task } from "../state/model.ts";
import { OverlayMap } from "./overlay-map.ts";

export class SharedState {
  readonly state: ClusterState;
  /** The tasks, agents and allocator entries that were copied since the last fork. */
  readonly #owned = new Set<object>();
  readonly #copier: StateCopier;

  /** @param state the new object takes ownership of it */
  constructor(state: ClusterState) {
    this.state = state;
    this.#copier = new StateCopier(state, this.#owned);
  }

  apply({ time, wall, events }: Entry): void {
    for (const event of events) {
      preserveTouched(this.#copier, event);
      evolve(this.state, event, time, wall);
    }
  }

  /** Entries that are applied to either state later do not affect the other. */
  fork(): SharedState {
    this.#owned.clear();
    return new SharedState(clone(this.state, sharedCollections(this.state)));
  }

  /** Like `fork`, but its cost does not depend on the number of tasks. This state must not change afterwards. */
  overlay(): SharedState {
    const copies = sharedCollections(this.state);
    for (const { tasks } of this.state.frameworks.values()) copies.set(tasks, () => new OverlayMap(tasks));
    return new SharedState(clone(this.state, copies));
  }
}

/** The function that copies each collection, for those that are not copied deeply. */
type Copies = Map<unknown, () => unknown>;

/** The collections whose items are immutable, or are copied by `StateCopier` before they change. */
function sharedCollections(state: ClusterState): Copies {
  const { allocator, network, stores } = state;
  const frameworks = [...state.frameworks.values()];
  const maps: readonly ReadonlyMap<unknown, unknown>[] = [
    ...[state.agents, allocator.agents, state.goneAgents, state.completedFrameworks, state.offers],
    ...[state.operations, state.certificates, state.namedVolumes, stores.recent],
    ...[network.agents, network.addresses, network.networks],
    ...[...stores.all.values()].map(({ entries }) => entries),
    ...frameworks.map(({ tasks }) => tasks),
  ];
  const copies: Copies = new Map();
  for (const map of maps) copies.set(map, () => new Map(map));
  for (const { completedTasks } of frameworks) copies.set(completedTasks, () => completedTasks.slice());
  const periods = state.ledger?.periods;
  if (periods !== undefined) copies.set(periods, () => periods);
  return copies;
}

/** Fields whose objects are replaced, never mutated. */
const IMMUTABLE_FIELDS: ReadonlySet<string> = new Set(["resources", "spec", "wire"]);

function clone<Value>(value: Value, copies?: Copies): Value {
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return value;
  const copyCollection = copies?.get(value);
  if (copyCollection !== undefined) return copyCollection() as Value;
  if (value instanceof Set) return new Set(value) as Value;
  if (value instanceof Map) return cloneMap(value, copies) as Value;
  if (Array.isArray(value)) return value.map((item) => clone(item, copies)) as Value;
  const copy = { ...value };
  for (const name in copy) if (!IMMUTABLE_FIELDS.has(name)) copy[name] = clone(copy[name], copies);
  return copy;
}

function cloneMap(map: ReadonlyMap<unknown, unknown>, copies?: Copies): unknown {
  const copy = new Map(map);
  for (const [key, value] of map) if (typeof value === "object") copy.set(key, clone(value, copies));
  return copy;
}

/** Replaces the Map's item with a copy, unless it already is one. Its position in the Map does not change. */
function own<Key, Item extends object>(
  owned: Set<object>,
  map: Map<Key, Item>,
  key: Key,
  copy: (item: Item) => Item,
): void {
  const item = map.get(key);
  if (item === undefined || owned.has(item)) return;
  const replacement = copy(item);
  owned.add(replacement);
  map.set(key, replacement);
}

/** Everything that the copiers do not handle is already private to the state. */
class NoImages extends BeforeImages {
  override preserveObject(): void {}
  override preserveList(): void {}
}

/** Each event kind declares what it changes, for snapshots. These declarations trigger the copies. */
class StateCopier extends CopyOnWrite {
  override readonly allocator: AllocatorCopier;
  readonly #owned: Set<object>;

  constructor(state: ClusterState, owned: Set<object>) {
    super(state, new NoImages());
    this.allocator = new AllocatorCopier(state.allocator, owned);
    this.#owned = owned;
  }

  override launched(): void {}

  override task({ tasks }: Framework, { id }: Task): void {
    own(this.#owned, tasks, id, copyTask);
  }

  override agent({ id }: Pick<Agent, "id">): void {
    own(this.#owned, this.state.agents, id, clone);
  }

  override tasksOn(agent: Agent): void {
    this.agent(agent);
  }

  override executors(_framework: Framework, agent: Agent | undefined): void {
    if (agent !== undefined) this.agent(agent);
  }

  override offer({ agentId }: Offer): void {
    this.agent({ id: agentId });
    this.allocator.agent(agentId);
  }
}

class AllocatorCopier extends AllocatorCopyOnWrite {
  readonly #agents: AllocatorState["agents"];
  readonly #owned: Set<object>;

  constructor(state: AllocatorState, owned: Set<object>) {
    super(state, new NoImages());
    this.#agents = state.agents;
    this.#owned = owned;
  }

  override agent(agentId: AgentId): void {
    own(this.#owned, this.#agents, agentId, copyAgentEntry);
  }

  override allocation(_frameworkId: unknown, _role: unknown, agentId: AgentId): void {
    this.agent(agentId);
  }
}
