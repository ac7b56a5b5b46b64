// `tepui doctor` on a secured cluster of three machines. Each test adds a real fault. The last ones do not remove it.
// Guards: nothing beyond test/system/namespaces/isolation.test.ts.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterAll, beforeAll, expect, test } from "vitest";
import { issueCertificate } from "../../../src/http/ca.ts";
import { assertDefined } from "../../../src/kernel/assert.ts";
import type { Daemon, Environment, Machine } from "../../machines/machine.ts";
import { type SetupCluster, startSetupCluster, startUnit } from "../../machines/setup-cluster.ts";
import { eventually } from "../../support/cluster.ts";
import { doctor } from "./report.ts";

const DAY_MS = 86_400_000;

let cluster: SetupCluster;
let viewer: Environment;

beforeAll(async () => {
  cluster = await startSetupCluster();
  viewer = await cluster.user("kim", "viewer");
  // An agent verifies credentials with the leader, so the tests must not cut an agent off from it.
  const asAdmin = (script: string) => cluster.workstation.run(script, { env: cluster.admin });
  await asAdmin("tepui members transfer m1");
  await eventually("the agents to reconnect", async () => {
    const agents: readonly { active: boolean }[] = JSON.parse(await asAdmin("tepui agents list --json"));
    return agents.every(({ active }) => active);
  });
  await eventually("the services to listen", () => host(1).run("ss -ltn | grep :5059"));
});

afterAll(() => cluster?.destroy());

const host = (n: number): Machine => assertDefined(cluster.servers[n - 1], "the server");
const checkCluster = (env = viewer) => doctor(cluster.workstation, "tepui doctor", env);
const restarted = new Map<string, Daemon>();
const stop = (unit: string) => assertDefined(restarted.get(unit) ?? cluster.units.get(unit), unit).stop();

test("a healthy cluster has no findings, and a viewer can run every check", async () => {
  const { findings, problems, problemList, skipped } = await checkCluster();
  expect([problems, problemList, skipped]).toEqual([[], [], []]);
  expect(new Set(findings.map(({ check }) => check))).toEqual(
    new Set([
      "quorum",
      "agents",
      "services",
      "problems",
      "backups",
      "store-keys",
      "versions",
      "reachability",
      "clock",
      "certificates",
      "disk",
    ]),
  );
});

test("a healthy host has no findings, although Tepui holds its ports", async () => {
  const { findings, problems, skipped } = await doctor(host(1), "tepui doctor", cluster.admin);
  expect([problems, skipped]).toEqual([[], ["clock"]]);
  expect(findings.filter(({ check }) => check === "settings")).toHaveLength(3);
});

test("checks that the user may not run are skipped, and the routes require authorization", async () => {
  const framework = await cluster.user("spark", "framework");
  const { problems, skipped } = await checkCluster(framework);
  expect(problems).toEqual([]);
  expect(skipped).toEqual(expect.arrayContaining(["reachability", "disk"]));
  const { TEPUI_TOKEN: _, ...anonymous } = framework;
  expect((await checkCluster(anonymous)).findings).toMatchObject([
    { status: "failure", commands: ["tepui login"] },
  ]);
  const curl = "curl -s -o /dev/null -w '%{http_code} ' --cacert $TEPUI_CA https://10.0.0.1";
  const statuses = `${curl}:5050/tepui/v1/reachability; ${curl}:5051/tepui/v1/agent/reachability`;
  expect(await cluster.workstation.run(statuses, { env: anonymous })).toBe("401 401 ");
});

test("a master probes only the addresses of members", async () => {
  const url = "https://10.0.0.1:5050/tepui/v1/reachability?agent=10.0.0.4:80";
  const body = await cluster.workstation.run(
    `curl -s --cacert $TEPUI_CA --oauth2-bearer $TEPUI_TOKEN '${url}'`,
    { env: viewer },
  );
  const addresses = ["10.0.0.2:5052", "10.0.0.2:5050", "10.0.0.3:5052", "10.0.0.3:5050"];
  expect(JSON.parse(body)).toEqual({ probes: addresses.map((address) => ({ address, error: null })) });
});

test("blocked ports are found in each direction, and the printed commands open them", async () => {
  // Established connections stay up, so the fault would otherwise show only after a restart.
  await host(2).run("iptables -A INPUT -s 10.0.0.3 -p tcp --syn -m multiport --dports 5050:5052 -j DROP");
  const [remote, local, peer] = await Promise.all([checkCluster(), doctor(host(2)), doctor(host(3))]);
  expect(remote.problems.toSorted()).toEqual([
    "failure reachability: master m3 cannot connect to the API of agent host-2 at 10.0.0.2:5051: timed out",
    "failure reachability: master m3 cannot connect to the Raft port of master m2 at 10.0.0.2:5052: timed out",
    "failure reachability: master m3, agent host-3 cannot connect to the API of master m2 at 10.0.0.2:5050: timed out",
  ]);
  expect(peer.problems).toEqual([
    "failure reachability: this machine cannot connect to the API of a master at 10.0.0.2:5050: timed out",
    "failure reachability: this machine cannot connect to the Raft port of a master at 10.0.0.2:5052: timed out",
  ]);
  expect(local.problems.toSorted()).toEqual(
    [5050, 5051, 5052].map((port) =>
      expect.stringMatching(`^failure firewall: iptables blocks port ${port}/tcp .* from 10.0.0.3$`),
    ),
  );
  const commands = local.findings.flatMap(({ check, commands = [] }) =>
    check === "firewall" ? commands : [],
  );
  await host(2).run(commands.join(" && ").replaceAll("sudo ", ""));
  const fixed = await Promise.all([checkCluster(), doctor(host(2))]);
  expect(fixed.flatMap(({ problems }) => problems)).toEqual([]);
});

test("each master has a private backup, and a failed backup, deleted history and stopped services are found", async () => {
  const backups = "/var/lib/tepui/backups";
  for (const n of [1, 2, 3])
    expect(await host(n).run(`stat -c %a ${backups} ${backups}/tepui-*-m${n}-*-1.backup`)).toBe("700\n600\n");
  for (const n of [1, 2, 3]) await stop(`host-${n}/tepui-services`);
  await stop("host-2/tepui-master");
  await host(2).run(`mv ${backups} ${backups}.moved && touch ${backups}`);
  await host(2).run("touch /var/lib/tepui/master/log/archive/0.gap");
  const start = async (n: number, unit: string) =>
    restarted.set(`host-${n}/${unit}`, await startUnit(host(n), `/etc/tepui-master/${unit}.service`));
  await start(2, "tepui-master");
  const kinds = async () => (await checkCluster()).problemList?.map(({ kind }) => kind);
  await expect.poll(kinds, { timeout: 60_000 }).toEqual(["scheduler-down", "backup-failed"]);
  expect((await checkCluster()).problems).toEqual([
    "failure services: the services process is down: nothing restarts failed instances or starts jobs",
    expect.stringMatching(/^warning backups: the last backup of master m2 failed: ENOTDIR/),
    expect.stringMatching(/^warning disk: master m2 has deleted history .* before 1970/),
  ]);
  await host(2).run("tepui log acknowledge-gap /var/lib/tepui/master");
  await host(2).run(`rm ${backups} && mv ${backups}.moved ${backups}`);
  await start(1, "tepui-services");
  await expect.poll(kinds, { timeout: 60_000 }).toEqual([]);
  expect(await host(2).run(`ls ${backups} | wc -l`)).toBe("1\n");
  await expect
    .poll(async () => (await checkCluster()).problems.join(), { timeout: 60_000 })
    .not.toContain("history");
});

test("a shifted clock, an expiring certificate and a certificate for another address are found", async () => {
  const dir = "/etc/tepui-master";
  const ca = { cert: await host(1).read(`${dir}/ca.pem`), key: await host(1).read(`${dir}/ca.key`) };
  const clock = pathToFileURL(join(import.meta.dirname, "../../support/jumping-clock.mjs"));
  clock.searchParams.set("ahead", join(cluster.directory, "ahead"));
  await writeFile(join(cluster.directory, "ahead"), "90000");
  const restart = async (n: number, daemon: string, hosts: string[], ageDays: number, env: Environment) => {
    const subject = daemon === "agent" ? { name: `agent:a${n}`, role: "agent" as const } : { name: `m${n}` };
    const { cert, key } = await issueCertificate(ca, { ...subject, hosts }, Date.now() - ageDays * DAY_MS);
    const cwd = `/etc/tepui-${daemon}`;
    await stop(`host-${n}/tepui-${daemon}`);
    await host(n).write(`${cwd}/tls.pem`, cert);
    await host(n).write(`${cwd}/tls.key`, key);
    return host(n).start(`${daemon}-again`, ["tepui", daemon, "--config", `${daemon}.json`], { cwd, env });
  };
  // An agent replaces a certificate for another address, unless it cannot store the new one.
  const settings = JSON.parse(await host(1).read("/etc/tepui-agent/agent.json"));
  await host(1).run(`touch ${settings["work-dir"]}/tls`);
  const [agent] = await Promise.all([
    restart(1, "agent", ["10.0.0.99"], 0, {}),
    restart(3, "master", ["10.0.0.3"], 354.5, { NODE_OPTIONS: `--import=${clock.href}` }),
  ]);
  await eventually("the agent to register", () => agent.log().includes('"registered"'));
  const expected = [
    expect.stringMatching(/^failure clock: the clock of master m3 is at least \d\d s ahead of /),
    expect.stringMatching(/^warning certificates: the certificate of master m3 expires in 10 days/),
    expect.stringMatching(/^failure certificates: TLS to agent host-1 at 10.0.0.1:5051 failed: .*10.0.0.99/),
  ];
  await expect.poll(async () => (await checkCluster()).problems, { timeout: 40_000 }).toEqual(expected);
  const [first, third] = await Promise.all([doctor(host(1)), doctor(host(3))]);
  expect(first.problems).toEqual([
    expect.stringMatching(/^failure clock: the clock of the master at 10.0.0.3:5050 is at least/),
    "failure certificates: /etc/tepui-agent/tls.pem is not valid for 10.0.0.1",
  ]);
  expect(third.problems).toContainEqual(
    expect.stringContaining("/etc/tepui-master/tls.pem expires in 10 days"),
  );
});

test("a stopped agent and the loss of the quorum are found", async () => {
  const problems = async () => (await checkCluster()).problems;
  await stop("host-2/tepui-agent");
  await expect
    .poll(problems, { timeout: 30_000 })
    .toContain("failure agents: disconnected from the leader: host-2");
  await stop("host-2/tepui-master");
  await expect
    .poll(problems, { timeout: 30_000 })
    .toContain("warning quorum: no response from m2: 2 of 3 voters respond, and a quorum is 2");
  await stop("host-1/tepui-master");
  await expect
    .poll(problems, { timeout: 30_000 })
    .toContain("failure quorum: no leader responds: 1 of 3 voters respond, and a quorum is 2");
});
