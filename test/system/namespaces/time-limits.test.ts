// On a cluster from `tepui setup`, members' batch work gets its namespace's time limits, which fair share respects.
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { createClient, type DockerClient, installDockerCli } from "../../docker/client.ts";
import { type SetupCluster, startSetupCluster } from "../../machines/setup-cluster.ts";

const POLL = { timeout: 40_000, interval: 1_000 };

let cluster: SetupCluster;
let shop: DockerClient;
let bank: DockerClient;

const asAdmin = (script: string) => cluster.workstation.run(`set -e\n${script}`, { env: cluster.admin });
const developer = async (user: string, namespace: string) =>
  await createClient(cluster.workstation, user, "", await cluster.member(user, namespace, "developer"));

beforeAll(async () => {
  cluster = await startSetupCluster({
    masters: 1,
    agents: 1,
    resources: "cpus:2;mem:2048",
    prepare: installDockerCli,
  });
  const rules = "--allow plain-processes --allow host-network --allow root=all --max share=100";
  await asAdmin(`tepui namespace create bank ${rules}
    tepui namespace create shop ${rules} --max-time-limit 3d
    tepui namespace update shop --default-time-limit 1s`);
  [shop, bank] = await Promise.all([developer("kim", "shop"), developer("lee", "bank")]);
  await shop.run("tepui docker context; docker pull busybox");
});

afterAll(() => cluster?.destroy());

test("work without a time limit gets the default", async () => {
  expect(await shop.run("tepui namespace show")).toContain("default 1s, maximum 72h");
  for (const command of [
    "tepui run -- sleep 600",
    "tepui job run endless -- sleep 600",
    "docker run --name endless --stop-timeout 0 busybox sleep 600; docker inspect -f {{.State.Error}} endless",
  ])
    expect(await shop.run(`{ ${command}; } 2>&1 || true`)).toContain("exceeded its time limit");
  expect(await shop.run("tepui run --time-limit 1m -- 'sleep 2; echo done'")).toBe("done\n");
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

test.each([
  "tepui run --time-limit 4d -- true",
  "tepui job run long --time-limit 4d -- true",
  "docker run --label TEPUI_TIME_LIMIT_SECONDS=4d busybox true",
])("%s is refused", async (command) => {
  const { code, stderr } = await shop.shell(command);
  expect(stderr).toContain("Namespace 'shop' allows a time limit of at most 72h");
  expect(code).not.toBe(0);
});

test("fair share spares tasks within their time limit, and a guarantee does not", async () => {
  await shop.run(
    "tepui job run train -d --cpus 1 --instances 2 --time-limit 60h -- 'echo up; exec sleep 900'",
  );
  await vi.waitFor(() => shop.run("tepui job logs train | grep up"), POLL);
  await bank.run("tepui job run daily -d --cpus 1 -- true");
  await expect.poll(() => bank.run("tepui why daily"), POLL).toContain("protected by their time limit");
  await asAdmin("tepui quota set bank --guarantee cpus:1");
  await expect.poll(() => bank.run("tepui job runs daily"), POLL).toContain("succeeded");
});
