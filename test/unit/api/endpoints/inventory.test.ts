// The tasks and volumes that a framework reads after a restore.
import { expect, test } from "vitest";
import { getInventory } from "../../../../src/api/endpoints/tepui/inventory.ts";
import type { Inventory } from "../../../../src/contract/calls/inventory.ts";
import { unpack } from "../../../../src/contract/calls/packed-messages.ts";
import { messageTypes } from "../../../../src/contract/message-types.ts";
import { call, subscribe } from "../support/client.ts";
import { FakeAgent } from "../support/fake-agent.ts";
import { startApi } from "../support/fixture.ts";

const FRAMEWORK = {
  user: "root",
  name: "marathon",
  principal: "ann",
  roles: ["dev"],
  failover_timeout: 100,
  capabilities: [{ type: "MULTI_ROLE" }, { type: "RESERVATION_REFINEMENT" }],
};
const scalar = (name: string, value: number) => ({ name, type: "SCALAR", scalar: { value } });
const DISK = { ...scalar("disk", 64), reservations: [{ type: "DYNAMIC", role: "dev", principal: "ann" }] };
const VOLUME = {
  ...DISK,
  disk: { persistence: { id: "v", principal: "ann" }, volume: { container_path: "data", mode: "RW" } },
};
const SECRET = { type: "VALUE", value: { data: Buffer.from("sesame").toString("base64") } };

test("it has the newer tasks without secrets, and the volumes, for those who may use the framework's store", async () => {
  const { port, master } = await startApi();
  const agent = new FakeAgent(port);
  agent.register();
  const { agentId } = await agent.nextOf("registered");
  const stream = await subscribe(port, FRAMEWORK);
  const { framework_id } = (await stream.nextOf("SUBSCRIBED")).subscribed;
  const [offer] = (await stream.nextOf("OFFERS")).offers.offers;
  const task = {
    name: "t",
    task_id: { value: "t" },
    agent_id: offer.agent_id,
    resources: [scalar("cpus", 1), scalar("mem", 32)],
    command: { value: "run", environment: { variables: [{ name: "KEY", type: "SECRET", secret: SECRET }] } },
  };
  const operations = [
    { type: "RESERVE", reserve: { resources: [DISK] } },
    { type: "CREATE", create: { volumes: [VOLUME] } },
    { type: "LAUNCH", launch: { task_infos: [task] } },
  ];
  const accept = { type: "ACCEPT", framework_id, accept: { offer_ids: [offer.id], operations } };
  await call(port, "/api/v1/scheduler", accept, { "Mesos-Stream-Id": stream.streamId() });

  const request = { frameworkId: framework_id.value, agents: [agentId] };
  const read = async (body: object): Promise<Inventory> =>
    JSON.parse((await call(port, "/tepui/v1/inventory", body)).text);
  await expect
    .poll(() => read(request))
    .toMatchObject({ connections: { [agentId]: "connected" }, liveTasks: ["t"] });
  const [described] = (await read(request)).agents;
  expect(unpack(messageTypes.Offer, described?.offer ?? "")).toMatchObject({
    hostname: offer.hostname,
    attributes: offer.attributes,
    url: offer.url,
    resources: [VOLUME],
  });
  const { command } = unpack(messageTypes.TaskInfo, described?.tasks[0]?.info ?? "");
  expect([command?.value, command?.environment?.variables?.[0]?.secret?.value?.data.length]).toEqual([
    "run",
    0,
  ]);
  const since = described?.tasks[0]?.launchedAt;
  expect(await read({ ...request, since })).toMatchObject({ liveTasks: ["t"], agents: [{ tasks: [] }] });
  expect((await call(port, "/tepui/v1/inventory", { agents: "all" })).status).toBe(400);

  const refusing = { master, gate: { authorize: (_: unknown, needs: unknown) => needs } };
  expect(
    await getInventory(
      refusing as never,
      { parse: () => ({ ok: true, value: request }) } as never,
      {} as never,
    ),
  ).toEqual([{ permission: "use_stores", object: { principal: "ann", workloads: "services" } }]);
});
