// A team's database and its Compose service keep their places while its job array waits for any CPU that becomes free.
// Guards: nothing.
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import type { QueuePage } from "../../../src/history/index.ts";
import { createClient, type DockerClient, installDockerCli } from "../../docker/client.ts";
import { type SetupCluster, startSetupCluster } from "../../machines/setup-cluster.ts";

const POLL = { timeout: 45_000, interval: 1_000 };
const TASKS = 20;
/** Counts its starts, and fails three seconds after the file `crash` appears. */
const SERVE =
  "echo >> /data/log; trap exit TERM; until rm /data/crash 2>/dev/null; do sleep 0.3; done; sleep 3; exit 1";
const CACHE = {
  image: "busybox",
  container_name: "cache",
  restart: "always",
  command: ["sh", "-c", SERVE],
  cpus: 1,
  mem_limit: "64m",
  volumes: ["cache:/data"],
};
const COMPOSE = `echo '${JSON.stringify({ services: { cache: CACHE }, volumes: { cache: {} } })}' | docker compose -p app -f -`;
const [IN_DB, IN_CACHE] = ["tepui exec db --", "docker exec cache"];

let cluster: SetupCluster;
let kim: DockerClient;

const asAdmin = (script: string) => cluster.workstation.run(`set -e\n${script}`, { env: cluster.admin });
const startsOf = async (exec: string) => (await kim.run(`${exec} cat /data/log`)).length;

async function startedJobTasks(): Promise<number> {
  const { rows }: QueuePage = JSON.parse(await kim.run("tepui queue array --json"));
  return TASKS - (rows[0]?.count ?? 0);
}

async function expectRestart(exec: string, cause: string): Promise<void> {
  const before = await startsOf(exec);
  await kim.run(cause);
  await expect.poll(() => startsOf(exec), POLL).toBe(before + 1);
}

beforeAll(async () => {
  cluster = await startSetupCluster({
    masters: 1,
    agents: 2,
    resources: "cpus:3;mem:2048;disk:8192",
    prepare: installDockerCli,
  });
  await asAdmin("tepui namespace create shop; tepui quota set shop --limit cpus:3.5");
  kim = await createClient(cluster.workstation, "kim", "", await cluster.member("kim", "shop", "developer"));
  await kim.run(`set -e; tepui docker context; ${COMPOSE} up -d
    tepui service run db --image busybox --cpus 1 -v data:/data -- '${SERVE}'
    tepui job run array -d --image busybox --cpus 1 --instances ${TASKS} -- sleep 3600`);
  await vi.waitFor(async () => expect(await startedJobTasks()).toBe(1), POLL);
});

afterAll(() => cluster?.destroy());

test("at the quota, the service survives a move, and the container a restart", async () => {
  await expectRestart(IN_DB, "tepui volume move data");
  await expectRestart(IN_CACHE, "docker restart cache");
  expect(await startedJobTasks()).toBe(1);
});

test("on full agents, the container survives a crash and its recreation", async () => {
  await asAdmin("tepui quota set shop --limit cpus:100");
  await expect.poll(startedJobTasks, POLL).toBe(4);
  await expectRestart(IN_CACHE, `${IN_CACHE} touch /data/crash`);
  await expectRestart(IN_CACHE, `${COMPOSE} up -d --force-recreate`);
  expect(await startedJobTasks()).toBe(4);
});

test("a stop and a scale-down give the CPUs to the array", async () => {
  await kim.run("docker stop cache; tepui service scale db 0");
  await expect.poll(startedJobTasks, POLL).toBe(6);
});
