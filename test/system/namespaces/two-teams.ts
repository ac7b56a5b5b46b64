// A secured cluster with two teams: a test acts as shop, while bank serves a customer and deploys after each test.
import { afterAll, afterEach, beforeAll, expect, vi } from "vitest";
import { createClient, type DockerClient, installDockerCli } from "../../docker/client.ts";
import type { Daemon } from "../../machines/machine.ts";
import { type SetupCluster, startSetupCluster } from "../../machines/setup-cluster.ts";
import type { Site } from "../../machines/site.ts";

export const BANK_PORT = 31_400;
export const POLL = { timeout: 90_000, interval: 1_000 };
const SERVE = "'mkdir /www; echo bank > /www/index.html; trap exit TERM; httpd -f -h /www & wait'";

// These are set once the hook of `useTwoTeams` has run.
export let cluster: SetupCluster;
export let shop: DockerClient;
export let bank: DockerClient;

export const asAdmin = (script: string) =>
  cluster.workstation.run(`set -e\n${script}`, { env: cluster.admin });

/** Runs a script that must fail as a developer of shop, and returns its stderr. */
export async function refusal(script: string): Promise<string> {
  const { code, stderr } = await shop.shell(script);
  expect(code, script).not.toBe(0);
  return stderr;
}

export async function developer(user: string, namespace: string): Promise<DockerClient> {
  const env = await cluster.member(user, namespace, "developer");
  const client = await createClient(cluster.workstation, user, "", env);
  await client.run("tepui docker context");
  return client;
}

/** The master and the agent of each machine share one small file system. */
async function prepare(site: Site): Promise<void> {
  await installDockerCli(site);
  for (const server of site.servers)
    await server.run(`truncate --size 700M /var/lib/disk.img && mkfs.ext4 -q -m 0 /var/lib/disk.img
      mkdir -p /var/lib/tepui && mount -o loop /var/lib/disk.img /var/lib/tepui`);
}

async function serveCustomer(): Promise<Daemon> {
  await bank.run(
    `tepui service run site --image busybox --instances 3 --mem 16 -p ${BANK_PORT}:80 -- ${SERVE}`,
  );
  const urls = cluster.servers.map(({ address }) => `http://${address}:${BANK_PORT}`).join(" ");
  const visits = `while sleep 0.5; do curl -sSf --max-time 20 ${urls}; done`;
  await vi.waitFor(() => cluster.workstation.run(`curl -sSf --fail-early ${urls}`), POLL);
  return cluster.workstation.start("customer", ["sh", "-c", visits]);
}

/** Registers the hooks of a test file. `shopFlags` go to `tepui namespace create shop`. */
export function useTwoTeams(shopFlags = "", options: Parameters<typeof startSetupCluster>[0] = {}): void {
  let customer: Daemon;
  let deployments = 0;
  vi.setConfig({ testTimeout: 240_000, hookTimeout: 240_000 });

  beforeAll(async () => {
    cluster = await startSetupCluster({ prepare, resources: "cpus:4;mem:4096;disk:500", ...options });
    await asAdmin(`tepui namespace create bank; tepui namespace create shop ${shopFlags}`);
    [shop, bank] = await Promise.all([developer("kim", "shop"), developer("lee", "bank")]);
    customer = await serveCustomer();
  });

  afterEach(async () => {
    await bank.run(`tepui job run --name job-${deployments++} --image busybox --mem 16 -- true`);
    expect(new Set(customer.log().trim().split("\n"))).toEqual(new Set(["bank"]));
  });

  afterAll(() => cluster?.destroy());
}
