// Services on the cluster network. The masters read readiness from the store, so an old instance must not be killed
// before the store shows that its replacement is ready.
import { expect, test } from "vitest";
import { backendsOf } from "../../../../../src/frameworks/services/api/render/backends.ts";
import type { AppDefinition } from "../../../../../src/frameworks/services/definitions/types.ts";
import { definitionOf, instancesOf, SECOND, taskIdsOf, web } from "./scenario.ts";
import { World } from "./world.ts";

const WEB: Partial<AppDefinition> = {
  networks: [{ mode: "container", name: "cluster" }],
  container: { type: "MESOS", portMappings: [{ containerPort: 8080, name: "http-api" }] },
  healthChecks: [{ protocol: "HTTP" }],
  readinessChecks: [{}],
};

/** Reports the results of both checks as the agent does. */
async function report(world: World, taskId: string, status_code: number): Promise<void> {
  world.cluster.setTaskState(taskId, "TASK_RUNNING", {
    healthy: true,
    check_status: { type: "HTTP", http: { status_code } },
    container_status: { network_infos: [{ name: "cluster", ip_addresses: [{ ip_address: "10.240.1.7" }] }] },
  });
  await world.clock.advance(5 * SECOND);
}

async function serving() {
  const world = new World();
  for (const at of [0, 1, 2]) world.cluster.reconfigure(`a${at}`, { networkAddress: `192.0.2.${at + 1}` });
  await world.change(web(WEB));
  await world.clock.advance(SECOND);
  const [taskId = ""] = taskIdsOf(world);
  await report(world, taskId, 200);
  return { world, taskId };
}

test("the backend of an unpublished port is the container's address", async () => {
  const { world } = await serving();
  expect(backendsOf(world.services.state(), definitionOf(world))).toMatchObject([
    { host: "10.240.1.7", port: 8080 },
  ]);
});

test.each([
  ["an update", (world: World) => world.change(web({ ...WEB, cmd: "./serve --new" }))],
  ["a drain", (world: World) => world.cluster.drain(instancesOf(world)[0]?.place?.agentId ?? "")],
])("%s kills the old instance after the replacement's readiness is stored", async (_, start) => {
  const { world, taskId } = await serving();
  await start(world);
  await world.clock.advance(10 * SECOND);
  const replacement = taskIdsOf(world).find((id) => id !== taskId) ?? "";
  const storedAtKill: unknown[] = [];
  world.writeMs = () => 500;
  world.cluster.isLost = ({ kind }) => {
    const stored = [...world.store.values()].flatMap((entry) =>
      entry.kind === "instance" ? (entry.value?.tasks._app ?? []) : [],
    );
    if (kind === "kill") storedAtKill.push(stored.find(({ id }) => id === replacement));
    return false;
  };
  await report(world, replacement, 503);
  expect(storedAtKill).toEqual([]);
  await report(world, replacement, 200);
  expect(storedAtKill).toMatchObject([{ isReady: true, health: { isHealthy: true } }]);
  expect(taskIdsOf(world)).toEqual([replacement]);
});
