// On a cluster from `tepui setup`, a member's Docker containers get their namespace's time limits.
// Guards: nothing.
import { afterAll, beforeAll, expect, test } from "vitest";
import { createClient, type DockerClient, installDockerCli } from "../../docker/client.ts";
import { type SetupCluster, startSetupCluster } from "../../machines/setup-cluster.ts";

let cluster: SetupCluster;
let shop: DockerClient;

beforeAll(async () => {
  cluster = await startSetupCluster({
    masters: 1,
    agents: 1,
    resources: "cpus:2;mem:2048",
    prepare: installDockerCli,
  });
  await cluster.workstation.run("tepui namespace create shop --max-time-limit 3d --default-time-limit 1s", {
    env: cluster.admin,
  });
  shop = await createClient(cluster.workstation, "kim", "", await cluster.member("kim", "shop", "developer"));
  await shop.run("tepui docker context; docker pull busybox");
});

afterAll(() => cluster?.destroy());

test("a container without a time limit gets the default", async () => {
  const script =
    "docker run --name endless --stop-timeout 0 busybox sleep 600; docker inspect -f {{.State.Error}} endless";
  expect(await shop.run(`{ ${script}; } 2>&1 || true`)).toContain("exceeded its time limit");
});

test("docker run warns of the default, which spares a server", async () => {
  const start = (flags: string) => shop.run(`docker run -d --stop-timeout 0 ${flags} busybox sleep 600 2>&1`);
  expect(await start("--name server --restart unless-stopped")).not.toContain("time limit");
  expect(await start("--name batch")).toContain("will be stopped after 1s");
  await shop.run("docker wait batch");
  expect(await shop.run("docker inspect -f '{{.State.Status}} {{.RestartCount}}' server")).toBe(
    "running 0\n",
  );
  expect(await shop.run("docker update --restart no server 2>&1")).toContain("will be stopped after 1s");
  await shop.run("docker rm -f server");
});

test("a time limit above the maximum is refused", async () => {
  const { code, stderr } = await shop.shell("docker run --label TEPUI_TIME_LIMIT_SECONDS=4d busybox true");
  expect(stderr).toContain("Namespace 'shop' allows a time limit of at most 72h");
  expect(code).not.toBe(0);
});
