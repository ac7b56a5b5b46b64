// A real master, with its Raft log on a virtual disk, for tests that fill the cluster to a limit.
import { expect } from "vitest";
import { type AgentId, asId, type FrameworkId } from "../../../src/kernel/ids.ts";
import type { Outcome } from "../../../src/master/types.ts";
import type { Command } from "../../../src/state/commands.ts";
import type { Effect } from "../../../src/state/effects.ts";
import type { ClusterState } from "../../../src/state/model.ts";
import { MasterCluster } from "../../unit/master/cluster.ts";
import { agentSpec, frameworkSpec, scalars } from "../../unit/state/support/cluster.ts";

const COMMANDS_AT_ONCE = 2_000;
const VIRTUAL_MS_MAX = 600_000;

export class LargeCluster {
  readonly #cluster = new MasterCluster(1);
  #ids = 0;

  static async start(): Promise<LargeCluster> {
    const cluster = new LargeCluster();
    await cluster.#cluster.start();
    return cluster;
  }

  get state(): ClusterState {
    return this.#cluster.leader().master.state();
  }

  /** The effects since the last call. */
  takeEffects(): readonly Effect[] {
    return this.#cluster.leader().sink.effects.splice(0);
  }

  async submit(commands: readonly Command[]): Promise<readonly Outcome[]> {
    const leader = this.#cluster.leader();
    const outcomes: Outcome[] = [];
    for (const command of commands)
      leader.master.submitWithCallback(command, (outcome) => outcomes.push(outcome));
    await this.until(() => outcomes.length === commands.length || leader.fatal.length > 0);
    expect(leader.fatal).toEqual([]);
    return outcomes;
  }

  /** Every command must succeed. */
  async fill(count: number, commandOf: (i: number) => Command, atOnce = COMMANDS_AT_ONCE): Promise<void> {
    for (let from = 0; from < count; from += atOnce) {
      const commands = Array.from({ length: Math.min(atOnce, count - from) }, (_, i) => commandOf(from + i));
      expect((await this.submit(commands)).find(({ kind }) => kind !== "done")).toBeUndefined();
    }
  }

  /** Returns a command's outcome and effects as text. A rejection includes the limit's name. */
  async resultOf(command: Command): Promise<string> {
    this.takeEffects();
    const outcomes = await this.submit([command]);
    const readable = (_: string, value: unknown) =>
      value instanceof Uint8Array
        ? Buffer.from(value).toString()
        : typeof value === "bigint"
          ? `${value}`
          : value;
    return JSON.stringify([outcomes, this.takeEffects()], readable);
  }

  /** Kills the leader. The leader of the next term rebuilds the state from the snapshot and the log. */
  async failOver(): Promise<void> {
    const member = this.#cluster.leader();
    this.#cluster.kill(member);
    await this.#cluster.restart(member);
    await this.until(() => member.master.status().ready);
  }

  async until(condition: () => boolean): Promise<void> {
    await this.#cluster.clock.until(condition, VIRTUAL_MS_MAX);
  }

  subscription(frameworkId: FrameworkId | null = null): Command {
    const spec = frameworkSpec({ failoverTimeoutMs: 1e9 });
    return {
      kind: "subscribe",
      frameworkId,
      spec,
      suppressedRoles: [],
      streamId: asId(`stream-${this.#ids++}`),
    };
  }

  registration(agentId: AgentId | null = null): Extract<Command, { kind: "register-agent" }> {
    const [spec, connectionId] = [
      agentSpec(scalars({ cpus: 10_000, mem: 1e7 })),
      `connection-${this.#ids++}`,
    ];
    return { kind: "register-agent", agentId, spec, connectionId, tasks: [], executors: [] };
  }
}
