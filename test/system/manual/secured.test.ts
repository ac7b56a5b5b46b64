// The manual's examples on a `tepui setup` cluster of three machines whose hostnames do not resolve.
// Guards: nothing.
import { afterAll, beforeAll } from "vitest";
import { assertDefined } from "../../../src/kernel/assert.ts";
import { followSteps, type SetupCluster, startSetupCluster } from "../../machines/setup-cluster.ts";
import type { Example } from "./examples.ts";
import { installPrograms, PASSWORD, type Reader, testExamples } from "./run-examples.ts";

let cluster: SetupCluster;
let reader: Reader;

beforeAll(async () => {
  cluster = await startSetupCluster();
  const { servers, admin } = cluster;
  const machine = assertDefined(servers[0], "a server");
  await installPrograms(machine, servers);
  for (const server of servers)
    await server.run(`echo kim ${PASSWORD} operator >> /etc/tepui-master/credentials`);
  reader = { machine, admin, user: await cluster.user("kim", "operator"), prepare };
  await machine.shell("tepui members transfer m2", { env: admin });
});

afterAll(() => cluster?.destroy());

/** The workstation is the fourth machine that docs/guides/operations.md adds. */
async function prepare({ commands }: Example): Promise<void> {
  if (!commands.some((command) => command.startsWith("tepui members add m4 "))) return;
  await followSteps(cluster, await cluster.workstation.run("tepui setup production --masters 10.0.0.4"));
}

testExamples("secured", () => reader);
