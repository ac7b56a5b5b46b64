// Runs a real core in a replay, with its recorded store, latency and downtime.
import type { Workloads } from "../../kernel/built-in/frameworks.ts";
import { seededRandom } from "../../kernel/random.ts";
import type { Event } from "../../state/events.ts";
import { isConnected } from "../../state/lookups.ts";
import { type CoreKind, QuickScheduler, type SchedulerOptions } from "../../testkit/quick/scheduler.ts";
import type { Replay } from "./context.ts";

/** The response to an offer takes a message, a write and another message. */
const STEPS_PER_RESPONSE = 3;

export class ReplayedBuiltIn<Entry extends { readonly value: unknown }, Api> {
  /** Undefined if the framework never runs in the log. */
  readonly scheduler: QuickScheduler<Entry, Api> | undefined;
  readonly #replay: Replay;
  readonly #kind: Workloads;

  constructor(
    replay: Replay,
    kind: Workloads,
    core: CoreKind<Entry, Api>,
    store: Pick<SchedulerOptions<Entry>, "entries" | "onPersist">,
  ) {
    const { cluster, recording } = replay;
    const spec = recording.builtIns.specs.get(kind);
    const [id] = [...recording.builtIns.kinds].find(([, each]) => each === kind) ?? [];
    this.#replay = replay;
    this.#kind = kind;
    if (spec === undefined || id === undefined) return;
    const latencyMs = Math.max(
      1,
      Math.round((recording.behaviors.get(id)?.responseMs ?? 0) / STEPS_PER_RESPONSE),
    );
    // A seed that the log's own simulation may have used would repeat its ids.
    const random = seededRandom(`replay ${kind}`);
    this.scheduler = new QuickScheduler(cluster, core, { spec, random, latencyMs, ...store });
    if (isConnected(cluster.state.frameworks.get(id))) this.scheduler.subscribe(id);
  }

  replay(event: Event): void {
    if (
      event.kind !== "FrameworkSubscribed" &&
      event.kind !== "FrameworkDisconnected" &&
      event.kind !== "FrameworkRemoved"
    )
      return;
    const { frameworkId } = event;
    if (this.#replay.recording.builtIns.kinds.get(frameworkId) !== this.#kind) return;
    if (event.kind === "FrameworkSubscribed") this.scheduler?.subscribe(frameworkId);
    else this.scheduler?.stop();
    if (event.kind === "FrameworkRemoved") this.#replay.cluster.submit({ kind: "teardown", frameworkId });
  }
}
