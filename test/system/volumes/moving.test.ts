// Follows docs/guides/moving-volumes.md on a secured cluster: a real Postgres takes writes while its machine is drained.
// Guards: data.
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import type { VolumeInfo } from "../../../src/contract/named-volumes.ts";
import { createClient, type DockerClient, installDockerCli } from "../../docker/client.ts";
import { postgresStandIn } from "../../images/databases.ts";
import { storeStandIns } from "../../images/stand-in.ts";
import { type SetupCluster, startSetupCluster, workDirectory } from "../../machines/setup-cluster.ts";
import { pushImages, webApp } from "../application/images.ts";

const GUIDE = readFileSync(join(import.meta.dirname, "../../../docs/guides/moving-volumes.md"), "utf8");
const [START = "", DRAIN = "", MOVE = ""] = [...GUIDE.matchAll(/^```sh\n(.*?)^```$/gms)].map(
  ([, text]) => text,
);
const POLL = { timeout: 60_000, interval: 500 };
const PSQL = "PGCONNECT_TIMEOUT=2 PGPASSWORD=sesame psql --host db --username postgres -qtA";

vi.setConfig({ testTimeout: 240_000, hookTimeout: 240_000 });

let cluster: SetupCluster;
let shop: DockerClient;

beforeAll(async () => {
  cluster = await startSetupCluster({ masters: 1, prepare: installDockerCli });
  const registry = join(cluster.directory, "registry");
  await storeStandIns(registry, [await postgresStandIn()]);
  await pushImages(registry, [webApp("1"), webApp("2")]);
  await asAdmin("tepui namespace create shop; tepui namespace create bank");
  shop = await createClient(cluster.workstation, "kim", "", await cluster.member("kim", "shop", "developer"));
});

afterAll(() => cluster?.destroy());

const asAdmin = (script: string) => cluster.workstation.run(`set -e\n${script}`, { env: cluster.admin });

async function hostOf(name: string): Promise<string> {
  const volumes = JSON.parse(await shop.run("tepui volume ls --json")) as readonly VolumeInfo[];
  return volumes.find((volume) => volume.name === `shop/${name}`)?.hostname ?? "";
}

const otherHost = (...used: readonly string[]) =>
  cluster.servers.find(({ hostname }) => !used.includes(hostname))?.hostname ?? "";

/** The hosts that have a directory for the volume. */
async function copiesOf(name: string): Promise<readonly string[]> {
  const found = cluster.servers.map(async (server) => {
    const { code } = await server.shell(
      `ls -d ${workDirectory(cluster, server)}/volumes/roles/*/shop_${name}-*`,
    );
    return code === 0 ? [server.hostname] : [];
  });
  return (await Promise.all(found)).flat();
}

test("Postgres under writes loses no committed row in a drain of its machine, and in a move back", async () => {
  await shop.run(START);
  const source = await hostOf("pgdata");
  // The writer records each row whose commit was acknowledged. Its own volume keeps it off the drained machine,
  // and httpd answers its image's health check.
  const insert = `${PSQL} -c "create table if not exists rows (n int); insert into rows values ($n)"`;
  const write = `httpd -p 8000 -h /www; trap exit TERM; n=0; while n=$((n + 1)); do ${insert} 2> /dev/null && echo $n >> /log/rows; sleep 0.02; done`;
  await shop.run(`tepui volume create log --agent ${otherHost(source)}
    tepui service run writer --image shop/web:1 --mem 64 -v log:/log -- '${write}'`);
  const inWriter = async (script: string) =>
    (await shop.run(`tepui exec writer -- sh -c '${script}'`)).trim().split("\n");
  const committed = () => inWriter("cat /log/rows");
  const expectMoreCommits = async () => {
    const { length } = await vi.waitFor(committed, POLL);
    await expect.poll(async () => (await committed()).length, POLL).toBeGreaterThan(length + 20);
  };
  await expectMoreCommits();

  const operator = { env: await cluster.user("lee", "operator") };
  const drain = await cluster.workstation.shell(`set -e\n${DRAIN.replaceAll("host-2", source)}`, operator);
  const target = await hostOf("pgdata");
  expect(drain).toMatchObject({ code: 0, stderr: expect.stringContaining(`moved shop/pgdata to ${target}`) });
  expect(drain.stdout).toContain("The tasks of a volume restart when it moves.");
  expect(drain.stdout).toMatch(/^Would move shop\/pgdata to .*\bdrained\b/s);
  await expectMoreCommits();
  await expect.poll(() => copiesOf("pgdata"), POLL).toEqual([target]);
  expect(target).not.toBe(source);

  expect((await shop.shell(MOVE.replace("host-1", source))).stderr).toContain("is drained");
  await asAdmin(`tepui agents reactivate ${source}`);
  const bank = { env: await cluster.member("max", "bank", "developer") };
  expect((await cluster.workstation.shell(`tepui volume move shop/pgdata --to ${source}`, bank)).code).toBe(
    1,
  );
  expect(await hostOf("pgdata")).toBe(target);
  expect(await shop.run(MOVE.replace("host-1", source))).toBe(`Moved shop/pgdata to ${source}.\n`);
  await expectMoreCommits();

  const acknowledged = await committed();
  const stored = new Set(await inWriter(`${PSQL} -c "select n from rows"`));
  expect(acknowledged.filter((row) => !stored.has(row))).toEqual([]);
  await shop.run("tepui service rm writer; tepui service rm db");
});

test("a Docker container follows its volume with its own files, whether it runs or is stopped", async () => {
  const script =
    "'echo started >> /data/log; echo started >> /own; rm -f /bin/vi; trap exit TERM; sleep 600 & wait'";
  await shop.run(`tepui docker context; docker run -d --name app -v files:/data busybox sh -c ${script}`);
  const contents = () =>
    vi.waitFor(
      () => shop.run("docker exec app sh -c 'cat /data/log /own | wc -l; ls /bin/vi 2>&1 || true'"),
      POLL,
    );
  await expect.poll(contents, POLL).toMatch(/^2\n.*No such file/);
  const source = await hostOf("files");
  await shop.run(`tepui volume move files --to ${otherHost(source)}`);
  await expect.poll(contents, POLL).toMatch(/^4\n/);
  expect(await shop.run("docker inspect -f '{{.RestartCount}}' app")).toBe("0\n");
  await shop.run("docker stop app");
  expect(await asAdmin(`tepui agents drain ${otherHost(source)} --dry-run`)).toContain(
    "The files of Docker container",
  );
  await shop.run(`tepui volume move files --to ${source}; docker start app`);
  await expect.poll(contents, POLL).toMatch(/^6\n/);
  await shop.run("docker rm -f app");
});

test("a drain stops a service of Compose that cannot move only if the operator says so", async () => {
  const project = { services: { web: { image: "busybox", command: "sleep 600", stop_grace_period: "1s" } } };
  await shop.run(`echo '${JSON.stringify(project)}' | docker compose -p site -f - up -d`);
  const [host] = /host-\d/.exec(await shop.run("tepui ps | grep site-web")) ?? [];
  await expect(asAdmin(`tepui agents drain ${host}`)).rejects.toThrow(
    /site-web-1 cannot move.*nothing was stopped/s,
  );
  expect(await asAdmin("tepui agents list")).not.toMatch(/deactivated|drain/);
  await asAdmin(`tepui agents drain ${host} --stop-containers --wait 60 && tepui agents reactivate ${host}`);
  await shop.run("docker compose -p site down");
});

test("a drain whose move fails says why, and leaves the agent active", async () => {
  await shop.run("docker run --rm -v large:/data busybox dd if=/dev/zero of=/data/file bs=1M count=8");
  const source = await hostOf("large");
  await asAdmin("tepui namespace update shop --max disk=4");
  const refused = await shop.shell("tepui volume move large");
  await asAdmin("tepui namespace update shop --max disk=none");
  expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining("has reached its limit disk") });

  const rsync = join(cluster.directory, "bin/rsync");
  await cluster.workstation.write(rsync, "#!/bin/sh\necho broken rsync >&2; exit 23\n", 0o755);
  const drain = await cluster.workstation.shell(`tepui agents drain ${source}`, { env: cluster.admin });
  rmSync(rsync);
  expect(drain).toMatchObject({ code: 1, stderr: expect.stringContaining("broken rsync") });
  expect(await asAdmin("tepui agents list")).not.toMatch(/deactivated|drain/);
  await expect.poll(() => copiesOf("large"), POLL).toEqual([source]);
});

test("a container and a job run with volumes that were on two agents", async () => {
  const hosts = cluster.servers.map(({ hostname }) => hostname);
  for (const [i, name] of ["one", "two", "three"].entries())
    await shop.run(`tepui volume create ${name} --agent ${hosts[i]}
      docker run --rm -v ${name}:/data busybox sh -c 'echo ${name} > /data/file'`);
  await shop.run("docker run -d --init --name user -v one:/data busybox sleep 600");
  expect(await shop.run("docker run --rm -v one:/a -v two:/b busybox cat /a/file /b/file")).toBe(
    "one\ntwo\n",
  );
  expect(await hostOf("two")).toBe(hosts[0]);
  const job = "tepui job run --name both --image busybox -v three:/a -v one:/b -- cat /a/file /b/file";
  expect(await shop.run(job)).toContain("three\none\n");
});
