// An operator that reserves and unreserves disk and CPUs and creates and destroys volumes, through any master that
// considers itself leader. The final check verifies that each acknowledged operation took effect exactly once, allowing
// for a last call with an unknown outcome.

import type { ConversionType, Resources } from "../../src/allocator/index.ts";
import { toConversion } from "../../src/api/convert/operations.ts";
import type { Resource as WireResource } from "../../src/contract/types.ts";
import type { AgentId } from "../../src/kernel/ids.ts";
import type { Random } from "../../src/kernel/ports.ts";
import { between, chance, pick } from "../../src/kernel/random.ts";
import type { Master, Outcome } from "../../src/master/types.ts";
import { agentTotal } from "../../src/state/agent-resources.ts";
import type { ClusterState } from "../../src/state/model.ts";
import type { MasterMachine } from "../../src/testkit/machines/master-machine.ts";
import type { EventLoop, Incarnation } from "../../src/testkit/virtual/event-loop.ts";
import type { Trace } from "../../src/testkit/virtual/trace.ts";
import { type Check, createCheck } from "../checkers/check.ts";
import { STATIC_DISK } from "../worlds/cluster/agent-options.ts";

const check: Check = createCheck("operations");
/** The frameworks' roles and one parent role. */
const ROLES = ["eng/ads", "batch", "eng"];
/** Maximum number of concurrent reservations and volumes per agent. */
const ITEMS_PER_AGENT_MAX = 4;

export interface ReserverOptions {
  readonly loop: EventLoop;
  readonly random: Random;
  readonly trace: Trace;
  readonly masters: readonly MasterMachine[];
  /** Mean interval between calls. */
  readonly everyMs: number;
}

type ItemState = "none" | "reserved" | "volume";

/** A uniquely labeled part of an agent's resources. */
interface Item {
  readonly label: string;
  readonly agentId: AgentId;
  readonly role: string;
  readonly name: "cpus" | "disk";
  /** Taken from the static reservation, so it is never reserved or unreserved. */
  readonly isStatic: boolean;
  /** The states that the item may be in. Exactly one if all outcomes are known. */
  possible: readonly ItemState[];
  isPending: boolean;
}

/** CPUs, and megabytes of disk. */
const AMOUNTS = { cpus: 0.1, disk: 8 } as const;

export class Reserver {
  readonly #options: ReserverOptions;
  readonly #life: Incarnation = { name: "reserver", alive: true };
  readonly #items: Item[] = [];

  constructor(options: ReserverOptions) {
    this.#options = options;
  }

  /** Number of acknowledged operations. */
  done = 0;

  start(): void {
    const { loop, random, everyMs } = this.#options;
    loop.schedule(between(random, 1, 2 * everyMs) * 1_000, this.#life, () => {
      this.#operate();
      this.start();
    });
  }

  stop(): void {
    this.#life.alive = false;
  }

  /** Skips agents that have been removed. @param state the state after convergence */
  check(state: ClusterState): void {
    for (const item of this.#items) {
      const agent = state.agents.get(item.agentId);
      if (agent === undefined) continue;
      const found = partsOf(agentTotal(agent), item.label);
      const details = () => ({ ...item, found });
      const isOnce =
        found.length === 0 || (found.length === 1 && found[0]?.millis === AMOUNTS[item.name] * 1_000);
      check(isOnce, "a reservation is duplicated or partial", details);
      const step = found[0]?.step ?? "none";
      check(
        item.possible.includes(step),
        "an acknowledged operator operation is not reflected in the state",
        details,
      );
    }
  }

  #operate(): void {
    const { random, masters } = this.#options;
    const leaders = masters.filter(({ master }) => master?.status().ready === true);
    const master = leaders.length === 0 ? null : pick(random, leaders).master;
    if (master === null) return;
    const known = this.#items.filter(({ isPending, possible }) => !isPending && possible.length === 1);
    const isNew = known.length === 0 || chance(random, 1 / 3);
    const item = isNew ? this.#newItem(master) : pick(random, known);
    if (item !== null) this.#advance(item, master);
  }

  #newItem(master: Master): Item | null {
    const { random } = this.#options;
    const agentIds = [...master.state().agents.keys()];
    if (agentIds.length === 0) return null;
    const agentId = pick(random, agentIds);
    const open = this.#items.filter((each) => each.agentId === agentId && each.possible.join() !== "none");
    if (open.length >= ITEMS_PER_AGENT_MAX) return null;
    const isStatic = chance(random, 1 / 4);
    const item: Item = {
      label: `item-${this.#items.length}`,
      agentId,
      role: isStatic ? STATIC_DISK.role : pick(random, ROLES),
      name: isStatic || chance(random, 1 / 2) ? "disk" : "cpus",
      isStatic,
      possible: ["none"],
      isPending: false,
    };
    this.#items.push(item);
    return item;
  }

  #advance(item: Item, master: Master): void {
    const { random, trace } = this.#options;
    const [from = "none"] = item.possible;
    const to = nextState(item, from, chance(random, 1 / 2));
    const type = operationType(from, to);
    trace.line("reserver", `${type} ${item.label} on ${item.agentId}`);
    item.isPending = true;
    item.possible = [from, to];
    const resources = [toWireResource(item, type === "CREATE" || type === "DESTROY")];
    const operation = toConversion({ type, operationId: null, resources, source: undefined }, null);
    void master.submit({ kind: "operate", agentId: item.agentId, operation }).then((outcome) => {
      item.isPending = false;
      item.possible = statesAfter(outcome, from, to);
      if (outcome.kind === "done") this.done++;
    });
  }
}

function nextState({ name, isStatic }: Item, from: ItemState, up: boolean): ItemState {
  if (isStatic) return from === "none" ? "volume" : "none";
  if (from === "none") return "reserved";
  if (from === "volume") return "reserved";
  return up && name === "disk" ? "volume" : "none";
}

function operationType(from: ItemState, to: ItemState): ConversionType {
  if (to === "volume") return "CREATE";
  if (from === "volume") return "DESTROY";
  return to === "reserved" ? "RESERVE" : "UNRESERVE";
}

function statesAfter({ kind }: Outcome, from: ItemState, to: ItemState): readonly ItemState[] {
  if (kind === "unknown") return [from, to];
  return kind === "done" ? [to] : [from];
}

function toWireResource({ label, role, name, isStatic }: Item, isVolume: boolean): WireResource {
  const labels = { labels: [{ key: "item", value: label }] };
  return {
    name,
    type: "SCALAR",
    scalar: { value: AMOUNTS[name] },
    reservations: [isStatic ? { type: "STATIC", role } : { type: "DYNAMIC", role, labels }],
    ...(isVolume
      ? { disk: { persistence: { id: label }, volume: { mode: "RW", container_path: "data" } } }
      : {}),
  };
}

/** Finds the resources that have the label as a reservation label or volume id. */
function partsOf(
  total: Resources,
  label: string,
): readonly { readonly step: ItemState; readonly millis: number }[] {
  return total
    .filter(({ meta }) => meta.includes(`"${label}"`))
    .map(({ meta, value }) => ({
      step: meta.includes('"persistence"') ? ("volume" as const) : ("reserved" as const),
      millis: value.kind === "scalar" ? value.millis : 0,
    }));
}
