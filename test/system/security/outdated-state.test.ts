// On three secured machines, a master or an agent that cannot learn of revocations refuses access.
// Guards: access.
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import { assertDefined } from "../../../src/kernel/assert.ts";
import type { Environment, Machine } from "../../machines/machine.ts";
import { type SetupCluster, startSetupCluster } from "../../machines/setup-cluster.ts";
import { eventually } from "../../support/cluster.ts";

/** What the manual promises. */
const REVOCATION_MS = 10_000;
const SNAPSHOT_ENTRIES = 20;
const POLL = { timeout: 40_000, interval: 200 };
const WHOAMI = "5050/tepui/v1/whoami";
const CONTAINERS = "5051/containers";
const EVENTS = "5059/v2/events -i -H 'Accept: text/event-stream'";
const SILENCE_MASTER = `nft -f - <<END
table inet silent {
  chain input { type filter hook input priority -10; tcp dport { 5050, 5052 } drop; tcp sport 5052 drop; }
}
END`;

let cluster: SetupCluster;
/** Runs the service. Its master does not lead at the start of a test. */
let host: Machine;
let kim: Environment;

const run = (script: string, env = cluster.admin) => cluster.workstation.run(script, { env });
const revoke = ({ TEPUI_TOKEN = "" }: Environment) => run(`tepui tokens revoke ${TEPUI_TOKEN.split("_")[1]}`);

function curl(env: Environment, target: string, { address } = host): string {
  const credential =
    "TEPUI_TOKEN" in env ? "--oauth2-bearer $TEPUI_TOKEN" : "--cert $TEPUI_CERT --key $TEPUI_KEY";
  return `curl -sN --cacert $TEPUI_CA ${credential} https://${address}:${target}`;
}

async function statusOf(env: Environment, target: string): Promise<number> {
  return Number(await run(`${curl(env, target)} -m 30 -o /dev/null -w '%{http_code}'`, env));
}

const statuses = (env: Environment, ...targets: string[]) =>
  Promise.all(targets.map((each) => statusOf(env, each)));

/** Resolves once the command has printed `ready`. */
async function open(env: Environment, command: string, ready: string) {
  const script = `${command}; echo "stream ended"`;
  const { log } = cluster.workstation.start(crypto.randomUUID(), ["bash", "-c", script], { env });
  await expect.poll(log, POLL).toContain(ready);
  return { log, isOpen: () => !log().includes("stream ended") };
}

const openShell = (env: Environment) =>
  open(env, "tepui exec web -- sh -c 'echo inside; sleep 600'", "inside");

async function electOther(): Promise<Machine> {
  const leader = assertDefined(
    cluster.servers.find((each) => each !== host),
    "another server",
  );
  const id = leader.hostname.replace("host-", "m");
  await eventually("the transfer", async () => {
    if (JSON.parse(await run("tepui members list --json")).leader === id) return true;
    await run(`tepui members transfer ${id}`);
    return false;
  });
  return leader;
}

beforeAll(async () => {
  cluster = await startSetupCluster({
    agents: 1,
    async prepare({ workstation }, production) {
      for (const file of ["m1", "m2", "m3"].map((id) => `${production}/${id}/master.json`)) {
        const settings = {
          ...JSON.parse(await workstation.read(file)),
          "snapshot-interval": SNAPSHOT_ENTRIES,
        };
        await workstation.write(file, JSON.stringify(settings));
      }
    },
  });
  host = assertDefined(cluster.servers[0], "the first server");
  await run("tepui namespace create shop");
  kim = await cluster.member("kim", "shop", "developer");
  // A partition would depose the host's services process, which ends its event streams whenever it learns of that.
  await cluster.stop(host, "services");
  await run("tepui service run --name web --image nginx", kim);
  await cluster.start(host, "services");
  await eventually("the standby", async () => (await statusOf(kim, "5059/v2/apps")) === 200);
});

afterAll(() => cluster?.destroy());

test("the failover from a leader that falls silent fails no request and ends no stream", async () => {
  const leader = await electOther();
  const streams = await Promise.all([openShell(kim), open(kim, curl(kim, EVENTS), "200 OK")]);
  // No cache knows this token.
  const una = await cluster.member("una", "shop", "developer");
  await leader.run(SILENCE_MASTER);
  try {
    for (const end = Date.now() + REVOCATION_MS; Date.now() < end; await sleep(500))
      expect(await statuses(una, WHOAMI, CONTAINERS, "5059/v2/apps")).toEqual([200, 200, 200]);
    expect(streams.map(({ isOpen }) => isOpen())).toEqual([true, true]);
  } finally {
    await leader.run("nft delete table inet silent");
  }
});

test("a follower that is cut off from the leader refuses, and its agent asks a current master", async () => {
  const leader = await electOther();
  const max = await cluster.member("max", "shop", "developer");
  const viewer = await cluster.user("prometheus", "viewer");
  const [maxShell, kimShell] = await Promise.all([openShell(max), openShell(kim)]);
  const request = curl(max, `5050/tepui/v1/images/tickets -d '{"action":"load"}'`, leader);
  const ticket = await eventually("a ticket", async () => JSON.parse(await run(request, max)).ticket);
  const load = `5051/tepui/v1/images -H 'tepui-image-ticket: ${ticket}' -d 'no archive'`;
  expect(await statuses(max, WHOAMI, CONTAINERS, load)).toEqual([200, 200, 400]);

  const [from, to] = [host.hostname, leader.hostname];
  await cluster.network.setFaults({
    cuts: [
      { from, to },
      { from: to, to: from },
    ],
  });
  try {
    await revoke(max);
    await sleep(REVOCATION_MS);
    expect(await statuses(max, WHOAMI, "5050/tepui/v1/history/tasks", CONTAINERS, load)).toEqual([
      503, 503, 401, 403,
    ]);
    expect(await statuses(kim, WHOAMI, CONTAINERS)).toEqual([503, 200]);
    expect(await statuses(viewer, "5050/metrics", "5050/tepui/v1/history/masters", "5050/flags")).toEqual([
      200, 200, 503,
    ]);
    await expect.poll(maxShell.isOpen, POLL).toBe(false);
    expect(kimShell.isOpen()).toBe(true);
  } finally {
    await cluster.network.setFaults({});
  }
});

test("a master that restarts without a quorum serves only the admin's diagnosis, and streams end", async () => {
  const { admin } = cluster;
  await expect.poll(() => statuses(kim, WHOAMI, "5059/v2/apps"), POLL).toEqual([200, 200]);
  const readPid = () => host.run("cat /run/containerd/*/*/*/init.pid");
  const pid = await readPid();
  const streams = await Promise.all([openShell(kim), open(kim, curl(kim, EVENTS), "200 OK")]);
  const eve = await cluster.user("eve", "admin");
  // Each ticket is a log entry, so the master's snapshot has the token.
  const write = curl(admin, "5050/tepui/v1/tickets -fL -d {}");
  await run(`set -e; for i in $(seq ${SNAPSHOT_ENTRIES + 5}); do ${write}; done`);
  expect(await statuses(eve, WHOAMI, CONTAINERS)).toEqual([200, 200]);
  await cluster.stop(host, "master");
  await revoke(eve);
  const others = cluster.servers.filter((each) => each !== host);
  await Promise.all(others.map((each) => cluster.stop(each, "master", "SIGKILL")));
  await cluster.start(host, "master");
  await expect.poll(() => streams.map(({ isOpen }) => isOpen()), POLL).toEqual([false, false]);
  for (const { log } of streams) expect(log()).toContain("no master with a quorum has confirmed your access");
  const agent = cluster.units.get(`${host.hostname}/tepui-agent`);
  await expect.poll(() => agent?.log(), POLL).toContain("no master confirms its access");

  const diagnosis = ["5050/tepui/v1/status", "5050/metrics", "5051/metrics"];
  await expect.poll(() => statuses(admin, ...diagnosis), POLL).toEqual([200, 200, 200]);
  expect(await statuses(eve, WHOAMI, CONTAINERS, ...diagnosis)).toEqual([503, 503, 503, 503, 503]);
  expect(await statuses(admin, WHOAMI, CONTAINERS, "5051/health")).toEqual([503, 503, 200]);
  expect(await statusOf(admin, "5050/flags -u admin:$(cat production/admin/password)")).toBe(200);
  const [members, doctor] = await Promise.all([
    run("! tepui members list --timeout 1"),
    run("! tepui doctor cluster"),
  ]);
  expect(members.match(/not responding/g)).toHaveLength(2);
  expect(doctor).toMatch(/fail.* quorum/i);

  for (const each of others) await cluster.start(each, "master");
  await expect.poll(() => statuses(kim, WHOAMI, CONTAINERS), POLL).toEqual([200, 200]);
  expect(await statuses(eve, WHOAMI, CONTAINERS)).toEqual([401, 401]);
  expect(await readPid()).toBe(pid);
});
