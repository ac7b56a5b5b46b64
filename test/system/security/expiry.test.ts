// A `tepui setup` cluster outlives its certificates with the steps of "Renew certificates" in the installation guide: once
// in time, and once too late. Their lifetime is short because `tepui setup` issues them on a clock that is a year behind.
// The third machine has a master and an invited agent, and is switched off while the first certificates expire.
// Guards: access.
import { X509Certificate } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import { CERTIFICATE_DAYS, issueCertificate } from "../../../src/http/ca.ts";
import { assertDefined } from "../../../src/kernel/assert.ts";
import { copyFiles, runAndCopy } from "../../machines/keys.ts";
import type { Daemon, Machine } from "../../machines/machine.ts";
import { type SetupCluster, startSetupCluster, workDirectory } from "../../machines/setup-cluster.ts";
import type { Site } from "../../machines/site.ts";
import { eventually } from "../../support/cluster.ts";

const YEAR_MS = CERTIFICATE_DAYS * 86_400_000;
/** Enough to start the cluster and to renew. */
const FIRST_LIFETIME_MS = 180_000;
/** Enough for the daemons to reload their files. */
const LAST_LIFETIME_MS = 20_000;
const WAIT_MS = 60_000;
const RENEW = "tepui setup production --renew";
const RENEW_ADVICE = "tepui setup DIRECTORY --renew";
const CURL = "curl -sSf --cacert $TEPUI_CA --cert $TEPUI_CERT --key $TEPUI_KEY";
const DOCKER_PS = `. ./docker.env; cd $DOCKER_CERT_PATH
curl -sS --cacert ca.pem --cert cert.pem --key key.pem https://10.0.0.1:2376/containers/json`;

let cluster: SetupCluster;
let expiresAt: number;
let invitation: string;
let invitedAgent: Daemon;
let copySteps: string;
let webTasks: readonly string[];
let agentIds: readonly string[];

const run = (script: string) => cluster.workstation.run(script, { env: cluster.admin });
const server = (n: number): Machine => assertDefined(cluster.servers[n - 1], `host-${n}`);
const poll = <Value>(read: () => Value, timeout = WAIT_MS) => expect.poll(read, { timeout, interval: 1_000 });
const invitedFile = (name: string) => `${workDirectory(cluster, server(3))}/tls/${name}.pem`;
const waitForExpiry = () => sleep(Math.max(0, expiresAt + 2_000 - Date.now()));

function atTime(wallMs: number, command: string): string {
  return `NODE_OPTIONS='--import=data:text/javascript,Date.now=()=>${wallMs}' ${command}`;
}

/** @returns the output of `tepui setup` */
function issueShortLived({ workstation }: Site, lifetimeMs: number): Promise<string> {
  expiresAt = Date.now() + lifetimeMs;
  return workstation.run(atTime(expiresAt - YEAR_MS, RENEW));
}

/** The masters sign for a year, so this replaces the invited agent's certificate with one that expires with the others. */
async function ageInvitedCertificate(): Promise<void> {
  const ca = { cert: await run("cat production/m1/ca.pem"), key: await run("cat production/m1/ca.key") };
  const subject = { name: "agent:host-3", role: "agent", hosts: [server(3).address] };
  for (const [name, pem] of Object.entries(await issueCertificate(ca, subject, expiresAt - YEAR_MS)))
    await server(3).write(invitedFile(name), pem);
}

function startInvitedAgent(): Daemon {
  const flags = `--listen 0.0.0.0 --ip 10.0.0.3 --runtime containerd --work-dir ${workDirectory(cluster, server(3))}`;
  return server(3).start("invited", ["tepui", "agent", "--join", invitation, ...flags.split(" ")]);
}

async function inviteAgent(): Promise<void> {
  ({ invitation } = JSON.parse(await run("tepui agents invite --json")));
  invitedAgent = startInvitedAgent();
}

async function activeAgents(): Promise<readonly string[]> {
  const { slaves } = await cluster.get<{ slaves: { id: string; active: boolean }[] }>("/slaves");
  return slaves.flatMap(({ id, active }) => (active ? [id] : [])).sort();
}

async function runningWeb(): Promise<readonly string[]> {
  const { tasks } = await cluster.get<{ tasks: { id: string; name: string; state: string }[] }>("/tasks");
  return tasks
    .flatMap(({ id, name, state }) => (name === "web" && state === "TASK_RUNNING" ? [id] : []))
    .sort();
}

/** The warnings that the problem list has just before the expiry. */
async function warnings(): Promise<readonly string[]> {
  const path = `/tepui/v1/history/problems?now=${expiresAt - 5_000}`;
  const { problems } = await cluster.get<{ problems: { kind: string; text: string }[] }>(path);
  return problems.flatMap(({ kind, text }) => (kind === "expiry" ? [text] : [])).sort();
}

async function doctor(): Promise<readonly { status: string; message: string }[]> {
  const { stdout } = await cluster.workstation.shell("tepui doctor cluster --json", { env: cluster.admin });
  return JSON.parse(stdout).findings.filter(({ check }: { check: string }) => check === "certificates");
}

async function makeThirdMasterLead(): Promise<void> {
  const isLeader = async () => JSON.parse(await run("tepui members list --json")).leader === "m3";
  await eventually("m3 to lead", async () => (await isLeader()) || run("tepui members transfer m3"), WAIT_MS);
}

async function expectWorking(job: string): Promise<void> {
  await eventually("the jobs API", () => run("tepui job ls"), WAIT_MS);
  expect(await run(`tepui job run ${job} --image busybox -- expr 4200 + 42`)).toContain("4242");
  expect(await runningWeb()).toEqual(webTasks);
}

beforeAll(async () => {
  cluster = await startSetupCluster({
    agents: 2,
    prepare: async (site) => void (await issueShortLived(site, FIRST_LIFETIME_MS)),
  });
  await run("tepui service run --name web --image busybox --instances 2 -- sleep 3600");
  await eventually("the tasks", async () => (await runningWeb()).length === 2, WAIT_MS);
  webTasks = await runningWeb();
  await inviteAgent();
  await run("cp -r production/admin first-admin; tepui docker context --env > docker.env");
  await eventually("the invited agent", async () => (await activeAgents()).length === 3, WAIT_MS);
  agentIds = await activeAgents();
}, FIRST_LIFETIME_MS);

afterAll(() => cluster?.destroy());

test("the problem list and the metrics warn before the expiry", async () => {
  const names = ["admin", "agent:a1", "agent:a2", "services"];
  expect(await warnings()).toEqual(
    names.map((name) => `The certificate of ${name} expires within two days.`),
  );
  const metrics = await run(`${CURL} https://10.0.0.1:5050/metrics`);
  for (const flag of ["--tls-cert", "--raft-cert"])
    expect(metrics).toContain(`tepui_expires_in_seconds{what="${flag}"`);
});

test("a renewal ends the warnings without a restart, and an invited agent renews by itself", async () => {
  await ageInvitedCertificate();
  copySteps = await run(RENEW);
  await copyFiles(cluster, copySteps.replace(/^.*ssh 10\.0\.0\.3.*$/m, ""));
  expect(JSON.stringify(await doctor())).toContain("the certificate of master m3 expires");
  await poll(warnings).toEqual([]);
  const invited = async () => new X509Certificate(await server(3).read(invitedFile("cert")));
  await poll(async () => Date.parse((await invited()).validTo)).toBeGreaterThan(expiresAt + YEAR_MS / 2);
  expect(Date.now()).toBeLessThan(expiresAt);
});

test(
  "the cluster works after its first certificates have expired",
  async () => {
    await cluster.powerCycle([server(3)]);
    await ageInvitedCertificate();
    await waitForExpiry();
    await expectWorking("in-time");
  },
  2 * FIRST_LIFETIME_MS,
);

test("an admin's old certificate and its Docker context are refused with the remedy", async () => {
  const stale = "TEPUI_CERT=first-admin/tls.pem TEPUI_KEY=first-admin/tls.key tepui agents list";
  await expect(run(stale)).rejects.toThrow(RENEW_ADVICE);
  expect(await run(DOCKER_PS)).toMatch(/has expired.*tepui docker context/);
  await run("tepui docker context --env > docker.env");
  expect(JSON.parse(await run(DOCKER_PS))).toEqual([]);
});

test("the daemons of a machine that was switched off name their remedies, and return", async () => {
  const { tokens } = await cluster.get<{ tokens: { id: string }[] }>("/tepui/v1/tokens");
  // The invitation would have expired long ago.
  await run(`tepui tokens revoke ${tokens[0]?.id}`);
  const agent = startInvitedAgent();
  for (const daemon of ["master", "services"] as const) {
    await cluster.start(server(3), daemon);
    await poll(() => cluster.units.get(`host-3/tepui-${daemon}`)?.log()).toContain(RENEW_ADVICE);
    await cluster.stop(server(3), daemon);
  }
  await poll(agent.log).toMatch(/This agent's certificate expired at .*tepui agents invite/);

  await copyFiles(cluster, copySteps);
  for (const daemon of ["master", "services"] as const) await cluster.start(server(3), daemon);
  await inviteAgent();
  await poll(activeAgents).toEqual(agentIds);
  await makeThirdMasterLead();
});

test(
  "a renewal after the expiry brings the cluster back, with its tasks",
  async () => {
    await makeThirdMasterLead();
    await copyFiles(cluster, await issueShortLived(cluster, LAST_LIFETIME_MS));
    await waitForExpiry();
    // Open connections outlast their certificates, so the agents lose theirs only with the leader.
    await cluster.stop(server(3), "master");
    await expect(run("tepui agents list --timeout 3")).rejects.toThrow(RENEW_ADVICE);
    await poll(() => cluster.units.get("host-1/tepui-agent")?.log()).toContain(RENEW_ADVICE);

    await runAndCopy(cluster, RENEW);
    await cluster.start(server(3), "master");
    await poll(activeAgents).toEqual(agentIds);
    await expectWorking("too-late");
    await poll(doctor, 2 * WAIT_MS).toMatchObject([{ status: "ok" }]);
  },
  5 * WAIT_MS,
);

test("an expired CA is replaced, and the tasks keep running", async () => {
  const rotate = "tepui rotate ca production --timeout 1";
  await run(atTime(Date.now() - 11 * YEAR_MS, `${rotate} trust`));
  const steps = await run(`${rotate} reissue --force && ${rotate} drop --force`);
  await copyFiles(cluster, steps);
  const list = () => run("tepui agents list --timeout 1").catch(String);
  await poll(list).toContain(RENEW_ADVICE);
  await expect(run(RENEW)).rejects.toThrow("reissue --force");

  await run(`${rotate} trust`);
  await runAndCopy(cluster, `${rotate} reissue --force`);
  await invitedAgent.stop();
  await eventually("a new invitation", () => inviteAgent().then(() => true), WAIT_MS);
  await poll(activeAgents).toEqual(agentIds);
  await runAndCopy(cluster, "tepui rotate ca production drop");
  await expectWorking("new-ca");
});
