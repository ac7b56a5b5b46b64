// Warms up V8's JIT by running launches on a throwaway cluster state, from the scheduler call to the message for the
// agent. Without this, a new leader's first ACCEPT of a thousand tasks takes three times as long as later ones and
// blocks everything else.
import { Packr } from "msgpackr";
import { parseResources } from "../allocator/index.ts";
import { messageTypes } from "../contract/message-types.ts";
import type { SchedulerCall } from "../contract/types.ts";
import {
  type AgentId,
  asId,
  asMillis,
  asTerm,
  asWallMillis,
  type FrameworkId,
  type OfferId,
  type RoleName,
} from "../kernel/ids.ts";
import { pushAll } from "../kernel/lists.ts";
import type { Clock } from "../kernel/ports.ts";
import { decodeEntry, encodeEntry, maxEventBytes } from "../state/codec.ts";
import type { Command, Context } from "../state/commands.ts";
import { decide } from "../state/decide.ts";
import type { Effect } from "../state/effects.ts";
import { effectsOf } from "../state/effects-of.ts";
import { evolve } from "../state/evolve.ts";
import { FORMAT_VERSION } from "../state/format.ts";
import type { ClusterState } from "../state/model.ts";
import { createClusterState } from "../state/snapshot.ts";
import { LaunchBatcher } from "./agents/launch-batcher.ts";
import { decode, encode } from "./http/formats.ts";
import { WARM_UP_CALLS, WARM_UP_PAUSE_FACTOR, WARM_UP_TASKS_PER_CALL } from "./limits.ts";
import { toCommand } from "./scheduler/commands.ts";
import { validateSchedulerCall } from "./scheduler/validate.ts";

const NOW = asMillis(1);
const CONTEXT: Context = {
  now: NOW,
  wall: asWallMillis(NOW),
  newClusterId: asId("warm-up"),
  settings: { frameworkReconnectMs: 1, agentReconnectMs: 1 },
};
const AGENT_RESOURCES = "cpus:1000000;mem:1000000000";

/** Runs one call at a time, with pauses in between. */
export function warmUp(clock: Clock): void {
  const warmUpCluster = new WarmUp();
  const step = (calls: number): void => {
    const started = clock.monotonicMs();
    warmUpCluster.launch(calls);
    const workedMs = clock.monotonicMs() - started;
    if (calls < WARM_UP_CALLS) clock.after(workedMs * WARM_UP_PAUSE_FACTOR, () => step(calls + 1));
  };
  clock.after(0, () => step(1));
}

export class WarmUp {
  readonly #state: ClusterState = createClusterState();
  readonly #packr = new Packr({ useRecords: false });

  constructor() {
    const resources = parseResources(AGENT_RESOURCES);
    if (!resources.ok) throw new Error(resources.error);
    this.#execute({ kind: "lead", memberId: asId("warm-up"), term: asTerm(1) });
    const framework = {
      name: "warm-up",
      user: "nobody",
      failoverTimeoutMs: 0,
      checkpoint: false,
      principal: null,
    };
    const spec = {
      ...framework,
      roles: [asId<RoleName>("*")],
      capabilities: [],
      wire: { name: "warm-up", user: "nobody" },
    } as const;
    this.#execute({
      kind: "subscribe",
      frameworkId: null,
      spec,
      suppressedRoles: [],
      streamId: asId("warm-up"),
    });
    const agent = {
      hostname: "warm-up",
      port: 1,
      attributes: {},
      version: "",
      wire: { hostname: "warm-up" },
    };
    this.#execute({
      kind: "register-agent",
      agentId: null,
      spec: { ...agent, resources: resources.value },
      connectionId: "warm-up",
      tasks: [],
      executors: [],
    });
  }

  /**
   * @param round makes the task ids unique
   * @returns the total number of tasks
   */
  launch(round: number): number {
    this.#execute({ kind: "allocate" });
    for (const { id, frameworkId, agentId } of this.#state.offers.values()) {
      const format = round % 2 === 0 ? "protobuf" : "json";
      const bytes = encode(messageTypes.SchedulerCall, format, acceptOf(frameworkId, agentId, id, round));
      const forms = { messageType: messageTypes.TaskInfo, bytesByMessage: null };
      const call = decode(messageTypes.SchedulerCall, format, bytes, forms);
      if (!call.ok || validateSchedulerCall(call.value) !== null) continue;
      const command = toCommand(call.value, frameworkId, this.#state, forms.bytesByMessage);
      if (command !== null) this.#execute(command);
    }
    let tasks = 0;
    for (const framework of this.#state.frameworks.values()) tasks += framework.tasks.size;
    return tasks;
  }

  #execute(command: Command): void {
    const decision = decide(this.#state, command, CONTEXT);
    if (decision.kind === "rejected") return;
    maxEventBytes(decision.events);
    const launches = new LaunchBatcher(WARM_UP_TASKS_PER_CALL, (frame) => void this.#packr.pack(frame));
    const effects: Effect[] = [];
    for (const event of decision.events) {
      evolve(this.#state, event, NOW);
      pushAll(effects, effectsOf(event, this.#state));
    }
    for (const effect of effects) {
      if (effect.to === "agent" && effect.message.kind === "run") launches.add(effect.message);
    }
    launches.flush();
    decodeEntry(encodeEntry({ time: NOW, wall: CONTEXT.wall, events: decision.events }, FORMAT_VERSION));
  }
}

function acceptOf(
  frameworkId: FrameworkId,
  agentId: AgentId,
  offerId: OfferId,
  round: number,
): SchedulerCall {
  const scalar = (name: string, value: number) => ({ name, type: "SCALAR", scalar: { value } }) as const;
  const task_infos = Array.from({ length: WARM_UP_TASKS_PER_CALL }, (_, i) => ({
    name: "warm-up",
    task_id: { value: `${round}-${i}` },
    agent_id: { value: agentId },
    resources: [scalar("cpus", 0.1), scalar("mem", 32)],
    command: { shell: true, value: "true" },
  }));
  return {
    type: "ACCEPT",
    framework_id: { value: frameworkId },
    accept: {
      offer_ids: [{ value: offerId }],
      operations: [{ type: "LAUNCH", launch: { task_infos } }],
      filters: { refuse_seconds: 0 },
    },
  };
}
