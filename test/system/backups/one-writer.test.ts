// Only the agent process of a Postgres dies, and its volume is restored elsewhere: no client may keep writing to the old
// Postgres, whose data stays on its machine.
// Guards: data.

import { join } from "node:path";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import type { VolumeInfo } from "../../../src/contract/named-volumes.ts";
import { assertDefined } from "../../../src/kernel/assert.ts";
import type { Environment, Machine } from "../../machines/machine.ts";
import { type SetupCluster, startSetupCluster, workDirectory } from "../../machines/setup-cluster.ts";
import { POSTGRES, pushImages } from "../application/images.ts";
import { createQuickRepository } from "./quick-repository.ts";

const POLL = { timeout: 90_000, interval: 1_000 };
const HOST_PORT = 31_432;
const INGRESS_PORT = 9_432;
const PSQL = "env PGPASSWORD=secret PGCONNECT_TIMEOUT=20 psql -U postgres -qtA";
const IN_CLIENT = "tepui exec client -- sh -c";

const DB = {
  id: "/shop/db",
  cpus: 0.1,
  mem: 256,
  env: { POSTGRES_PASSWORD: "secret" },
  labels: { TEPUI_INGRESS: "true" },
  networks: [{ name: "cluster" }],
  container: {
    docker: { image: "postgres:17" },
    portMappings: [{ containerPort: 5432, hostPort: HOST_PORT, servicePort: INGRESS_PORT }],
    volumes: [{ name: "pgdata", containerPath: "/var/lib/postgresql/data" }],
  },
};

let cluster: SetupCluster;
let shop: Environment;
let first: Machine;
let second: Machine;
let healthy: Machine;

const run = (script: string, env = shop) => cluster.workstation.run(`set -e\n${script}`, { env });
const volumes = async (): Promise<readonly VolumeInfo[]> => JSON.parse(await run("tepui volume ls --json"));
const inClient = (script: string) => cluster.workstation.shell(`${IN_CLIENT} '${script}'`, { env: shop });
const sql = (query: string) => run(`${IN_CLIENT} '${PSQL} -h db -c "${query}"'`);
const published = ({ address }: Machine) => `-h ${address} -p ${HOST_PORT}`;
const probe = (target: string) => healthy.shell(`${PSQL} ${target} -c "select 1"`);
const REFUSED = { stderr: expect.stringContaining("Connection refused") };

/** Each script uses one connection, and ends when it is cut. */
const writes = (target: string, name: string) =>
  `while echo "insert into rows values (\\$\\$${name}\\$\\$);"; do sleep 0.2; done | ${PSQL} ${target}`;
const waits = (target: string) => `${PSQL} ${target} -c "select pg_sleep(600)"`;

async function containerAddress(): Promise<string> {
  return (await sql("select host(inet_server_addr())")).trim();
}

async function killAgentOf(machine: Machine): Promise<void> {
  await cluster.stop(machine, "agent", "SIGKILL");
  await expect.poll(() => run("tepui volume ls 2>&1"), POLL).toContain("Its tasks may still run there");
}

/** Only the clients on the database's own machine still reach it. */
const oldSql = (machine: Machine, address: string, query: string) =>
  machine.run(`${PSQL} -h ${address} -c "${query}"`);

vi.setConfig({ testTimeout: 240_000, hookTimeout: 240_000 });

beforeAll(async () => {
  const postgres = { ...POSTGRES, build: `${POSTGRES.build}; add $pg/psql` };
  cluster = await startSetupCluster({
    masters: 1,
    prepare: ({ directory }) => pushImages(join(directory, "registry"), [postgres]),
  });
  [first, second, healthy] = cluster.servers as [Machine, Machine, Machine];
  await createQuickRepository(join(cluster.directory, "backups"), "repository-password");
  await run(
    `tepui namespace create shop; echo repository-password > password
    tepui volume repository ${join(cluster.directory, "backups")} --repository-password-file password`,
    cluster.admin,
  );
  shop = await cluster.member("kim", "shop", "developer");
  const client = {
    id: "/shop/client",
    cmd: "sleep 3600",
    cpus: 0.1,
    mem: 128,
    networks: DB.networks,
    constraints: [["hostname", "IS", healthy.hostname]],
    container: { docker: DB.container.docker },
  };
  await cluster.workstation.write(join(cluster.workstation.home, "apps.json"), JSON.stringify([DB, client]));
  await run(`tepui volume create pgdata --agent ${first.hostname}; tepui service apply apps.json`);
  cluster.workstation.start("ingress", ["tepui", "ingress"], { env: shop });
  await vi.waitFor(() => sql("create table rows (client text)"), POLL);
  await run("tepui volume backup pgdata");
});

afterAll(() => cluster?.destroy());

test("a restore cuts every connection to the old Postgres, also across a restart of a healthy agent", async () => {
  const address = await containerAddress();
  const clients = {
    virtual: inClient(writes("-h db", "virtual")),
    direct: inClient(writes(`-h ${address}`, "direct")),
    published: inClient(writes(published(first), "published")),
    host: healthy.shell(writes(published(first), "host")),
    ingress: cluster.workstation.shell(writes(`-h 127.0.0.1 -p ${INGRESS_PORT}`, "ingress")),
    waiting: inClient(waits("-h db")),
    waitingOnHost: healthy.shell(waits(published(first))),
  };
  const open = new Set(Object.keys(clients));
  for (const [name, client] of Object.entries(clients)) void client.then(() => open.delete(name));
  const counts =
    "select count(distinct client), (select count(*) from pg_stat_activity where wait_event = 'PgSleep') from rows";
  await expect.poll(() => oldSql(first, address, counts), POLL).toBe("5|2\n");

  await killAgentOf(first);
  expect(open.size).toBe(7);
  const output = await run(`tepui volume restore pgdata --replace --agent ${second.hostname} 2>&1`);
  expect(output).toContain("old task may still run");
  await expect.poll(() => [...open], { ...POLL, timeout: 30_000 }).toEqual([]);
  const committed = await oldSql(first, address, "select count(*) from rows");
  expect(await vi.waitFor(() => sql("select count(*) from rows"), POLL)).toBe("0\n");

  await cluster.stop(healthy, "agent", "SIGKILL");
  await healthy.run("nft delete table ip tepui");
  await cluster.start(healthy, "agent");
  await vi.waitFor(() => sql("select 1"), POLL);
  for (const target of [published(first), `-h ${address}`])
    expect(await probe(target)).toMatchObject(REFUSED);
  expect(await oldSql(first, address, "select count(*) from rows")).toBe(committed);

  // A later task gets the host port, and finds every row in the kept copy.
  await cluster.start(first, "agent");
  const kept = assertDefined(
    (await volumes()).find(({ name }) => name.includes("-replaced-")),
    "the kept copy",
  );
  await expect.poll(() => healthy.run("nft list set ip tepui fenced_ports"), POLL).not.toContain("elements");
  const [portMappings, mounts] = [
    [{ containerPort: 5432, hostPort: HOST_PORT }],
    [{ ...DB.container.volumes[0], name: kept.name.replace("shop/", "") }],
  ];
  const old = {
    ...DB,
    id: "/shop/old",
    labels: {},
    container: { ...DB.container, portMappings, volumes: mounts },
  };
  await run(`echo '${JSON.stringify(old)}' > old.json; tepui service apply old.json`);
  const count = () => healthy.run(`${PSQL} ${published(first)} -c "select count(*) from rows"`);
  expect(await vi.waitFor(count, POLL)).toBe(committed);
});

test("marking an agent gone cuts the connections to its tasks, and its data outlasts its return", async () => {
  const address = await containerAddress();
  const clients = [inClient(waits("-h db")), healthy.shell(waits(published(second)))];
  const sleeping = "select count(*) from pg_stat_activity where wait_event = 'PgSleep'";
  await expect.poll(() => oldSql(second, address, sleeping), POLL).toBe("2\n");
  await killAgentOf(second);
  const { agentId, path } = assertDefined(
    (await volumes()).find(({ name }) => name === "shop/pgdata"),
    "the volume",
  );
  await run(`tepui agents mark-gone ${agentId}`, cluster.admin);
  for (const { code } of await Promise.all(clients)) expect(code).toBe(2);
  expect(await probe(published(second))).toMatchObject(REFUSED);
  const output = await run(`tepui volume restore pgdata --replace --agent ${healthy.hostname} 2>&1`);
  expect(output).toContain(path);

  // The agent kills its tasks and exits, and then registers with a new ID.
  await cluster.start(second, "agent");
  const isRunning = async () => (await second.shell("pgrep -f 'agent.jso[n]'")).code === 0;
  await expect.poll(async () => (await second.shell("pgrep -x postgres")).code, POLL).toBe(1);
  await expect.poll(isRunning, POLL).toBe(false);
  await cluster.start(second, "agent");
  await expect.poll(() => healthy.run("nft list set ip tepui fenced_ports"), POLL).not.toContain("elements");
  expect(await second.read(join(workDirectory(cluster, second), path, "PG_VERSION"))).toMatch(/^\d+/);
});
