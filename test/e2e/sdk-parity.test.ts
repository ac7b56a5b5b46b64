// The SDK's calls to the masters give the same results, and the same refusals, in a simulation and on a real cluster.
// Guards: nothing.
import { expect, onTestFinished, test } from "vitest";
import * as sdk from "../../src/frameworks/sdk/index.ts";
import { simulate } from "../../src/testkit/index.ts";
import { startTestCluster } from "../support/cluster.ts";

type Connection = { readonly masters: readonly string[] };
type Calls = readonly (() => Promise<unknown>)[];

function storeCalls(connection: Connection): Calls {
  const store = new sdk.Store({ ...connection, name: "notes" });
  const firstEvent = async (after?: number) => {
    for await (const event of store.watch("", after)) return event;
    return undefined;
  };
  return [
    () => store.change({ put: { a: "x" } }),
    () => store.change({ put: { b: "y".repeat(200_000), c: "z".repeat(200_000) } }),
    () => store.change({ put: { a: "x" }, expect: { a: 0 } }),
    () => store.change({ put: { a: "x".repeat(3_000_000) } }),
    () => store.change({ put: { d: "x" }, dryRun: true }),
    () => store.get("a"),
    () => store.list(),
    () => firstEvent(),
    async () => firstEvent((await store.get("a"))?.version),
    () => store.change({ delete: ["a"] }),
    () => store.clusterTimeMs(),
    () => store.logFormat(),
  ];
}

function resourceCalls(connection: Connection): Calls {
  const [namespaces, networks] = [new sdk.Namespaces(connection), new sdk.Networks(connection)];
  const [volumes, images] = [new sdk.Volumes(connection), new sdk.Images(connection)];
  return [
    () => namespaces.create({ name: "shop" }),
    () => namespaces.create({ name: "shop" }),
    () => namespaces.update("shop", { limits: { cpus: 2 } }),
    () => namespaces.addMember("shop", "kim", "developer"),
    () => namespaces.get("shop"),
    () => namespaces.removeMember("shop", "kim"),
    () => namespaces.remove("shop"),
    () => namespaces.get("shop"),
    () => namespaces.update("shop", {}),
    () => volumes.resize("none", 1),
    () => namespaces.list(),
    () => networks.create("backend"),
    async () => (await networks.list()).networks,
    () => networks.remove("backend"),
    () => networks.declareBackends("db", [{ protocol: "tcp", port: 1, backends: [] }]),
    () => networks.addresses(),
    () => networks.release("db"),
    () => networks.setTaskNetworks("none", "none", []),
    async () => (await volumes.create("data", { size: 10 })).name,
    async () => (await volumes.resize("data", 20)).name,
    () => volumes.create("image", { driver: "rbd" }),
    () => volumes.move("data", "nowhere"),
    async () => (await volumes.list()).volumes.map(({ name }) => name),
    () => volumes.remove("data"),
    () => images.list(),
    () => images.inspect("none"),
    () => images.tag("none", "other"),
    () => images.untag("none"),
    () => images.remove("none"),
    () => images.prune(),
  ];
}

function schedulerCalls(connection: Connection): Calls {
  const framework = new sdk.Framework({ ...connection, name: "parity" });
  const frameworkId = () => framework.id() ?? "";
  const update = (call: () => Promise<void>) =>
    new Promise((resolve, reject) => {
      framework.on("update", ({ state, reason, message }) => resolve({ state, reason, message }));
      call().catch(reject);
    });
  const task = { id: "failing", cpus: 0.1, mem: 32, command: "exit 3" };
  return [
    () => new sdk.Framework({ ...connection, name: "invalid", roles: ["a b"] }).start(),
    () => framework.start(),
    () => update(() => framework.reconcile(["unknown"])),
    () => update(() => framework.kill("unknown")),
    async () => (await sdk.runTasks(framework, [task], { attemptsMax: 1 })).map(({ status }) => status.state),
    () => framework.call({ type: "KILL" }),
    () => framework.suppress(),
    () => framework.revive(),
    () => framework.updatePreferences({ roles: ["a b"] }),
    () => framework.updatePreferences({ roles: ["other"] }),
    () => sdk.extendTasks(connection, { frameworkId: frameworkId(), taskIds: ["none"], timeLimitSeconds: 9 }),
    () => new sdk.Admission(connection).check({ frameworkId: frameworkId(), role: "other", tasks: [] }),
    () => framework.stop({ teardown: true }),
    () => new sdk.Framework({ ...connection, name: "parity", frameworkId: frameworkId() }).start(),
  ];
}

/** Omits ids, times and revisions. */
async function transcript(connection: Connection): Promise<readonly string[]> {
  const lines: string[] = [];
  for (const call of [storeCalls, resourceCalls, schedulerCalls].flatMap((calls) => calls(connection))) {
    const result = await call().then(
      (value) =>
        JSON.stringify(value ?? null)
          .replace(/[\d.]+/g, "N")
          .replace(/(.)\1{99,}/g, ({ length }) => `${length}`),
      ({ code, status, message }) => `${code} ${status} ${message.replace(/[\da-f-]{36,}/g, "ID")}`,
    );
    lines.push(`${call}: ${result}`);
  }
  return lines;
}

test("simulated masters respond as real ones do", async () => {
  const cluster = await startTestCluster({
    masters: 1,
    agents: 1,
    masterFlags: ["--cluster-network", "off"],
  });
  onTestFinished(() => cluster.destroy());
  await cluster.ready();
  const real = await transcript({ masters: cluster.apis });
  expect(real.filter((line) => line.includes("connection-lost"))).toEqual([]);
  await simulate({ seed: 1, agents: 1, shrinkFor: 0, quiet: true }, async (simulated) =>
    expect(await transcript(simulated.connection())).toEqual(real),
  );
});
