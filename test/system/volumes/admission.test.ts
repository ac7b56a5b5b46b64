// Updates, moves, drains and restores of a real Postgres on a secured cluster, while its replacement cannot start.
// Guards: data.
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, expect, test, vi } from "vitest";
import type { VolumeInfo } from "../../../src/contract/named-volumes.ts";
import { assertDefined } from "../../../src/kernel/assert.ts";
import { createClient, type DockerClient, installDockerCli } from "../../docker/client.ts";
import { type SetupCluster, startSetupCluster, workDirectory } from "../../machines/setup-cluster.ts";
import type { Site } from "../../machines/site.ts";
import { POSTGRES, pushImages } from "../application/images.ts";

const POLL = { timeout: 60_000, interval: 300 };
const PORT = 31_432;
const SLEEP = "trap exit TERM; sleep 1d & wait";
const PGDATA = "/var/lib/postgresql/data";
const DB = {
  container: { docker: { image: "postgres:17" }, volumes: [{ name: "pgdata", containerPath: PGDATA }] },
};
/** Forwards to the registry. The file `registry` in its directory says `up`, `stalled` or `down`. */
const PROXY = `const http = require("http"), host = process.argv[1];
http.createServer(function serve(request, response) {
  const mode = require("fs").readFileSync("registry", "utf8").trim();
  if (mode === "stalled") return setTimeout(serve, 100, request, response);
  if (mode !== "up") return request.socket.destroy();
  const options = { host, port: 5000, path: request.url, method: request.method, headers: request.headers };
  request.pipe(http.request(options, (reply) => reply.pipe(response.writeHead(reply.statusCode, reply.headers))));
}).listen(5001, host);`;

let cluster: SetupCluster;
let shop: DockerClient;

const admin = (script: string) => cluster.workstation.shell(script, { env: cluster.admin });
const asAdmin = (script: string) => cluster.workstation.run(`set -e\n${script}`, { env: cluster.admin });
const setRegistry = (mode: "up" | "stalled" | "down") =>
  cluster.workstation.run(`echo ${mode} > registry.new; mv registry.new registry`);
const host = (number: number) => assertDefined(cluster.servers[number - 1], "server");
const sql = (query: string) => shop.run(`tepui exec db -- psql -qtAc "${query}"`);
const runDatabase = (port: number) =>
  `tepui service run db --image postgres:17 --mem 256 -p ${port}:5432 -e POSTGRES_PASSWORD=x -v pgdata:${PGDATA}`;
const applyOn = (hostname: string, app: object) =>
  `echo '${JSON.stringify({ ...app, constraints: [["hostname", "IS", hostname]] })}' > app.json; tepui service apply app.json`;
const refusal = (reason: RegExp) => ({ code: 1, stderr: expect.stringMatching(reason) });

async function pgdata(): Promise<VolumeInfo> {
  const volumes: readonly VolumeInfo[] = JSON.parse(await shop.run("tepui volume ls --json"));
  return assertDefined(
    volumes.find(({ name }) => name === "shop/pgdata"),
    "pgdata",
  );
}

/** Returns a function that expects the same Postgres process to be running still. */
async function watchDatabase(): Promise<() => Promise<void>> {
  const started = () => sql("select pg_postmaster_start_time()");
  const before = await vi.waitFor(started, POLL);
  return async () => expect(await started()).toBe(before);
}

/** host-3 has the most unreserved disk, but its volumes have a small file system. */
async function prepare(site: Site): Promise<void> {
  const postgres = { ...POSTGRES, build: `${POSTGRES.build}; add $pg/psql` };
  await Promise.all([installDockerCli(site), pushImages(join(site.directory, "registry"), [postgres])]);
  await site.workstation.run("echo up > registry");
  site.workstation.start("proxy", [process.execPath, "-e", PROXY, site.workstation.address]);
  for (const server of site.servers)
    await server.run("sed -i s/:5000/:5001/ /etc/containerd/certs.d/*/hosts.toml");
  const last = assertDefined(site.servers[2], "host-3");
  await last.run(
    `dir=${workDirectory(site, last)}/volumes; mkdir -p $dir; mount -t tmpfs -o size=10m tmpfs $dir`,
  );
}

beforeAll(async () => {
  cluster = await startSetupCluster({ masters: 1, prepare, resources: "cpus:4;mem:1024;disk:10000" });
  await asAdmin("tepui namespace create shop");
  shop = await createClient(cluster.workstation, "kim", "", await cluster.member("kim", "shop", "developer"));
  await shop.run(`set -e; tepui volume create pgdata --agent host-1; tepui volume create filler --agent host-2 --size 500
    ${runDatabase(PORT)}`);
  await vi.waitFor(() => sql("create table orders as select 42 as n"), POLL);
});

afterEach(() => setRegistry("up"));
afterAll(() => cluster?.destroy());

test("an update whose new version cannot start is refused, and changes nothing", async () => {
  const expectUntouched = await watchDatabase();
  const update = (flags: string) => shop.shell(`tepui service update db ${flags}`);
  expect(await update("--image postgres:typo")).toMatchObject(
    refusal(/host-1 cannot get an image.*postgres:typo/),
  );
  expect(await update("--mem 2000")).toMatchObject(refusal(/need 2000 MB of memory, and it has 1024 MB/));
  expect(await shop.shell(applyOn("host-2", { ...DB, id: "/shop/db" }))).toMatchObject(
    refusal(/constraint @hostname IS host-2 is not met/),
  );
  const holder = host(1).start("holder", ["busybox", "httpd", "-f", "-p", `${host(1).address}:31500`]);
  expect(await shop.shell(runDatabase(31_500))).toMatchObject(
    refusal(/host port 31500 in use by another program/),
  );
  await holder.stop();
  expect(await shop.run("tepui service show db")).not.toMatch(/typo|2000|31500/);
  await expectUntouched();
});

test("a Swarm update to a missing image stops no task", async () => {
  await shop.run(`set -e; tepui docker context
    docker service create --quiet --no-resolve-image --name worker busybox sh -c '${SLEEP}'`);
  const tasks = () => shop.run("docker service ps worker --format '{{.ID}} {{.DesiredState}}'");
  const before = await tasks();
  const update = await shop.shell("docker service update --no-resolve-image --image busybox:typo worker");
  expect(update).toMatchObject(refusal(/cannot get an image.*busybox:typo/));
  expect(await tasks()).toBe(before);
  await shop.run("docker service rm worker");
});

test("an update waits for a slow registry with the old task running, and is rolled back when the pull fails", async () => {
  const expectUntouched = await watchDatabase();
  await setRegistry("stalled");
  const update = shop.shell("tepui service update db --image postgres:18");
  await expect
    .poll(() => shop.run("tepui why db || true"), POLL)
    .toMatch(/held back: Agent host-1 is pulling/);
  await setRegistry("up");
  expect(await update).toMatchObject(refusal(/old instances keep running.*postgres:18.*rolled back/s));
  await expectUntouched();
});

test("a move stops nothing while the target pulls, and is rolled back when the registry is down", async () => {
  const expectUntouched = await watchDatabase();
  await setRegistry("stalled");
  await shop.run("tepui volume move pgdata --to host-2 --no-wait");
  await expect
    .poll(() => shop.run("tepui volume ls 2>&1"), POLL)
    .toContain("Agent host-2 is pulling postgres:17");
  await setRegistry("down");
  await expect.poll(async () => (await pgdata()).moveFailure, POLL).toContain("host-2 cannot get an image");
  expect(await admin("tepui agents drain host-1")).toMatchObject(refusal(/cannot get an image/));
  await expectUntouched();
});

test("a drain with nowhere to go stops nothing, and each target names its cause", async () => {
  const expectUntouched = await watchDatabase();
  const holder = host(2).start("holder", ["busybox", "httpd", "-f", "-p", `${host(2).address}:${PORT}`]);
  const move = (to: string) => shop.shell(`tepui volume move pgdata --to ${to}`);
  expect(await move("host-3")).toMatchObject(
    refusal(/host-3 has 10 MB free on its disk, but the data needs/),
  );
  expect(await move("host-2")).toMatchObject(refusal(/host-2 has host port 31432 in use by another program/));
  expect(await admin("tepui agents drain host-1")).toMatchObject(
    refusal(/nothing was stopped; --keep-volumes/),
  );
  await holder.stop();
  expect(await asAdmin("tepui agents list")).not.toMatch(/deactivated|drain/);
  await expectUntouched();
});

test("a drain passes over the full disk, and needs no registry once the database has stopped", async () => {
  expect(await asAdmin("tepui agents drain host-1 --dry-run")).toContain("Would move shop/pgdata to host-2");
  await setRegistry("down");
  await asAdmin("tepui agents drain host-1 --wait 90; tepui agents reactivate host-1");
  expect((await pgdata()).hostname).toBe("host-2");
  await expect.poll(() => sql("select n from orders"), POLL).toBe("42\n");
  // The task's own port and memory count as free.
  await shop.run("tepui service update db --mem 900");
  await expect.poll(() => sql("select n from orders"), POLL).toBe("42\n");
});

test("a restore picks the agent that has memory for the task and space for the data", async () => {
  const repository = join(cluster.directory, "repository");
  await asAdmin(
    `echo correct horse > password; tepui volume repository ${repository} --repository-password-file password`,
  );
  await shop.run(`set -e; tepui volume backup pgdata
    ${applyOn("host-1", { id: "/shop/hog", cmd: SLEEP, mem: 512, container: { docker: { image: "busybox" } } })}`);
  const { agentId } = await pgdata();
  await host(2).powerOff();
  await asAdmin(`tepui agents mark-gone ${agentId}`);
  expect(await shop.shell("tepui volume restore pgdata")).toMatchObject(
    refusal(/host-3 has 10 MB free.*host-1 has no room/),
  );
  await shop.run("set -e; tepui service rm hog; tepui volume create ballast --agent host-1 --size 500");
  expect(await shop.run("tepui volume restore pgdata")).toContain("on host-1");
  await expect.poll(() => sql("select n from orders"), POLL).toBe("42\n");
});
