// What the Engine API does only on a cluster, and dockerd therefore cannot be compared with.
// Guards: access.
import { afterAll, beforeAll, describe } from "vitest";
import { accessCases } from "./access-cases.ts";
import { buildCases } from "./build-cases.ts";
import { type DockerCluster, startDockerCluster } from "./cluster.ts";
import { swarmCases } from "./swarm-cases.ts";

let cluster: DockerCluster;

beforeAll(async () => {
  cluster = await startDockerCluster();
  await cluster.client.run("docker pull busybox");
});
afterAll(() => cluster?.destroy());

describe("access", () => accessCases(() => cluster));
describe("builds", () => buildCases(() => cluster));
describe("services and stacks", () => swarmCases(() => cluster));
