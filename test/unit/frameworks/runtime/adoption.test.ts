// What a core hears from the agents after a restore.
import { expect, test } from "vitest";
import type { Inventory } from "../../../../src/contract/calls/inventory.ts";
import { pack } from "../../../../src/contract/calls/packed-messages.ts";
import { messageTypes } from "../../../../src/contract/message-types.ts";
import type { TaskState } from "../../../../src/contract/types.ts";
import { Adoption } from "../../../../src/frameworks/runtime/adoption.ts";
import type { RunningCore } from "../../../../src/frameworks/runtime/core.ts";
import { AGENTS_RETURN_MS_MAX, ORPHAN_RETRY_MS } from "../../../../src/frameworks/runtime/limits.ts";
import { VirtualClock } from "../../raft/support/virtual-clock.ts";
import { agentOf } from "./survivors.ts";

/** A task's id is `OWNER.AGENT`. */
class Cluster {
  readonly clock = new VirtualClock();
  readonly store = new Map<string, string>();
  readonly connections: Record<string, Inventory["connections"][string]> = { a: "connected" };
  readonly tasks = new Set<string>();
  readonly owners = new Set(["web"]);
  /** What the core was told, in order. */
  readonly heard: string[] = [];
  readonly failures: unknown[] = [];
  incomplete: readonly string[] = [];
  isDown = false;
  backupAt = 0;
  revision = 5e15;

  open(): Adoption {
    const ignore = () => undefined;
    return new Adoption({
      restore: { revision: this.revision, backupAt: this.backupAt, at: 1 },
      stored: [...this.store].map(([key, value]) => ({ key, value, version: 1 })),
      clock: this.clock,
      logger: { debug: ignore, info: ignore, warn: ignore, error: ignore },
      fail: (error) => this.failures.push(error),
      fetchInventory: async ({ agents = [], since = 0 }) => this.#inventory(agents, since),
      write: async (writes) => {
        for (const [key, value] of writes)
          if (value === undefined) this.store.delete(key);
          else this.store.set(key, value);
      },
    });
  }

  async start(adoption = this.open()): Promise<RunningCore> {
    await adoption.awaitAgents({ frameworkId: "f" }, () => false);
    return await adoption.start({
      stop: () => undefined,
      handle: async (input) =>
        void this.heard.push(input.kind === "status" ? `status ${input.status.task_id.value}` : input.kind),
      adopter: {
        classify: ({ info: { name: owner } }) => ({
          kind: "service",
          owner,
          state: this.owners.has(owner) ? "adopted" : "orphan",
        }),
        adopt: async ({ tasks }) => {
          for (const { info } of tasks) this.heard.push(`adopt ${info.task_id.value}`);
        },
      },
    });
  }

  #inventory(agents: readonly string[], since: number): Inventory {
    if (this.isDown) throw new Error("no leader");
    const describe = (id: string) => ({
      offer: pack(messageTypes.Offer, agentOf(id)),
      tasks: [...this.tasks]
        .filter((task) => task.endsWith(`.${id}`) && since < 1)
        .map((value) => {
          const info = { name: value.split(".")[0] ?? "", task_id: { value }, agent_id: { value: id } };
          return { info: pack(messageTypes.TaskInfo, info), role: "*", launchedAt: 1 };
        }),
    });
    const described = agents.filter((id) => this.connections[id] !== "unreachable").map(describe);
    return {
      frameworkId: "f",
      connections: { ...this.connections },
      incomplete: this.incomplete,
      liveTasks: [...this.tasks],
      agents: described,
    };
  }
}

function status(taskId: string, state: TaskState = "TASK_RUNNING") {
  const agent_id = { value: taskId.split(".")[1] ?? "" };
  return { kind: "status", status: { task_id: { value: taskId }, agent_id, state } } as const;
}

test("an agent's tasks are adopted once, so that a later stray reaches the core", async () => {
  const cluster = new Cluster();
  cluster.tasks.add("web.a");
  await cluster.start();
  expect(cluster.heard.splice(0)).toEqual(["adopt web.a"]);
  expect(cluster.open().restore.isNew).toBe(false);
  await (await cluster.start()).handle(status("web.a"));
  expect(cluster.heard.splice(0)).toEqual(["status web.a"]);
  cluster.revision += 1e6;
  expect(cluster.open().restore.isNew).toBe(true);
  await cluster.start();
  expect(cluster.heard).toEqual(["adopt web.a"]);
});

test("an orphan is hidden from the core, also after a failover, until its owner exists", async () => {
  const cluster = new Cluster();
  cluster.tasks.add("db.a").add("cache.a").add("batch.a");
  await cluster.start();
  const core = await cluster.start();
  await core.handle(status("db.a"));
  expect(cluster.heard).toEqual([]);
  cluster.owners.add("db");
  await core.handle({ kind: "offers", offers: [agentOf("a")] });
  await core.handle(status("db.a"));
  expect(cluster.heard.splice(0)).toEqual(["adopt db.a", "offers", "status db.a"]);
  cluster.owners.add("batch");
  await cluster.clock.advance(2 * ORPHAN_RETRY_MS);
  expect(cluster.heard).toContain("adopt batch.a");
  const findings = () => [...cluster.store.keys()].filter((key) => key.startsWith("survivor/"));
  expect(findings()).toEqual(["survivor/cache.a"]);
  await core.handle(status("cache.a", "TASK_KILLED"));
  expect(findings()).toEqual([]);
});

test("a request that defines an orphan's owner can wait for the adoption", async () => {
  const cluster = new Cluster();
  cluster.tasks.add("db.a");
  const adoption = cluster.open();
  await cluster.start(adoption);
  cluster.owners.add("db");
  await adoption.adoptOrphans();
  expect(cluster.heard).toEqual(["adopt db.a"]);
});

test("the core waits for the agents, and inspects a late one before it hears from it", async () => {
  const cluster = new Cluster();
  cluster.connections.b = "disconnected";
  let core: RunningCore | undefined;
  void cluster.start().then((started) => {
    core = started;
  });
  await cluster.clock.advance(AGENTS_RETURN_MS_MAX - 1_000);
  expect(core).toBeUndefined();
  await cluster.clock.until(() => core !== undefined);
  // The masters adopt one task after another, while the agent still counts as disconnected.
  cluster.tasks.add("web.b");
  await Promise.all([core?.handle(status("web.b")), core?.handle(status("old.a"))]);
  cluster.tasks.add("db.b");
  cluster.connections.b = "connected";
  await core?.handle(status("db.b"));
  expect(cluster.heard).toEqual(["adopt web.b", "status web.b", "status old.a", "adopt web.b"]);
});

test("a failed inspection ends the term, and lets no input through", async () => {
  const cluster = new Cluster();
  const core = await cluster.start();
  cluster.isDown = true;
  await expect(core.handle(status("web.b"))).rejects.toThrow("no leader");
  await expect(core.handle(status("web.a"))).rejects.toThrow("no leader");
  expect(cluster.heard).toEqual([]);
  expect(cluster.failures).not.toEqual([]);
});

test("the tasks that an old agent reports only after its upgrade are adopted too", async () => {
  const cluster = new Cluster();
  cluster.incomplete = ["a"];
  const core = await cluster.start();
  cluster.incomplete = [];
  cluster.tasks.add("web.a");
  await core.handle(status("web.a"));
  expect(cluster.heard).toEqual(["adopt web.a", "status web.a"]);
});

test("an orphan can still be claimed after the restore of a later backup", async () => {
  const cluster = new Cluster();
  cluster.tasks.add("db.a");
  await cluster.start();
  cluster.revision += 1e6;
  cluster.backupAt = 2;
  cluster.owners.add("db");
  await cluster.start();
  expect(cluster.heard).toEqual(["adopt db.a"]);
});
