// Runs the master's state machine in virtual time, without Raft or a network. Commands are applied directly, and
// frameworks receive their events immediately.
import { parseResources, type Resources } from "../../src/allocator/index.ts";
import { assert } from "../../src/kernel/assert.ts";
import {
  type AgentId,
  asId,
  asMillis,
  asTerm,
  asWallMillis,
  type FrameworkId,
  type OfferId,
  type TaskId,
} from "../../src/kernel/ids.ts";
import type { Command, TaskSpec } from "../../src/state/commands.ts";
import { type Decision, decide } from "../../src/state/decide.ts";
import type { FrameworkEvent } from "../../src/state/effects.ts";
import { effectsOf } from "../../src/state/effects-of.ts";
import { evolve } from "../../src/state/evolve.ts";
import { policyOf } from "../../src/state/policy.ts";
import { createClusterState } from "../../src/state/snapshot.ts";

const SETTINGS = { frameworkReconnectMs: 60_000, agentReconnectMs: 75_000 };

/** A scheduled action. */
interface ScheduledAction {
  readonly at: number;
  readonly number: number;
  readonly action: () => void;
}

export interface Listener {
  onEvent(event: FrameworkEvent): void;
}

export class VirtualCluster {
  /** Milliseconds. */
  now = 1;
  readonly #state = createClusterState();
  readonly #listeners: Map<FrameworkId, Listener> = new Map();
  readonly #queue: ScheduledAction[] = [];
  #numbers = 0;

  /** @param optimisticAfterMs null for Mesos' pessimistic offers */
  constructor(optimisticAfterMs: number | null) {
    const policy = policyOf({ optimisticAfterMs });
    this.do({ kind: "lead", memberId: asId("m1"), term: asTerm(1), policy });
  }

  at(ms: number, action: () => void): void {
    const scheduled = { at: ms, number: this.#numbers++, action };
    let position = this.#queue.length;
    while (position > 0 && (this.#queue[position - 1]?.at ?? 0) <= scheduled.at) position--;
    this.#queue.splice(position, 0, scheduled);
  }

  runUntil(endMs: number): void {
    for (let next = this.#queue.at(-1); next !== undefined && next.at <= endMs; next = this.#queue.at(-1)) {
      this.#queue.pop();
      this.now = next.at;
      next.action();
    }
    this.now = endMs;
  }

  do(command: Command): Decision {
    const now = asMillis(this.now);
    const decision = decide(this.#state, command, {
      now,
      wall: asWallMillis(now),
      newClusterId: asId("omega"),
      settings: SETTINGS,
    });
    assert(decision.kind === "accepted", "a command of the experiment was rejected", {
      command: command.kind,
    });
    const deliveries: (() => void)[] = [];
    for (const event of decision.events) {
      evolve(this.#state, event, now);
      for (const effect of effectsOf(event, this.#state)) {
        if (effect.to !== "framework") continue;
        deliveries.push(() => this.#listeners.get(effect.frameworkId)?.onEvent(effect.event));
      }
    }
    for (const deliver of deliveries) deliver();
    return decision;
  }

  addAgent(resources: Resources, number: number): void {
    const hostname = `agent-${number}`;
    this.do({
      kind: "register-agent",
      agentId: null,
      spec: { hostname, port: 5051, resources, attributes: {}, version: "1", wire: {} },
      connectionId: hostname,
      tasks: [],
      executors: [],
    });
  }

  /** Subscribes with offers suppressed. The framework revives when it has work. */
  subscribe(name: string, listener: Listener): FrameworkId {
    const role = asId<never>(name);
    const decision = this.do({
      kind: "subscribe",
      frameworkId: null,
      spec: {
        name,
        user: "root",
        failoverTimeoutMs: 0,
        checkpoint: false,
        principal: null,
        roles: [role],
        capabilities: ["MULTI_ROLE"],
        wire: {},
      },
      suppressedRoles: [role],
      streamId: asId(name),
    });
    const reply = decision.kind === "accepted" ? decision.reply : null;
    assert(reply?.kind === "subscribed", "a framework of the experiment is not subscribed", { name });
    this.#listeners.set(reply.frameworkId, listener);
    return reply.frameworkId;
  }

  launch(frameworkId: FrameworkId, offerIds: readonly OfferId[], tasks: readonly TaskSpec[]): void {
    this.do({
      kind: "accept",
      frameworkId,
      offerIds,
      operations: [{ kind: "launch", operationId: null, tasks }],
      refuseMs: 0,
    });
  }

  finish(frameworkId: FrameworkId, taskId: TaskId, agentId: AgentId): void {
    const status = {
      state: "TASK_FINISHED",
      uuid: (++this.#numbers).toString(16).padStart(32, "0"),
      at: asMillis(this.now),
      wire: {},
    } as const;
    const task = { frameworkId, taskId, agentId };
    this.do({ kind: "update-status", ...task, status, latestState: "TASK_FINISHED" });
    this.do({ kind: "acknowledge", ...task, uuid: status.uuid });
  }
}

/** @param text in the syntax of `--resources` */
export function resources(text: string): Resources {
  const parsed = parseResources(text);
  assert(parsed.ok, "the experiment's resources cannot be parsed", { text });
  return parsed.value;
}
