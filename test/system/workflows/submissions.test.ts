// Two members of one namespace submit, change and stop work, on a cluster with the settings of `tepui setup`.
import { afterAll, beforeAll, expect, test } from "vitest";
import type { Environment } from "../../machines/machine.ts";
import { type SetupCluster, startSetupCluster } from "../../machines/setup-cluster.ts";

const POLL = { timeout: 40_000, interval: 1_000 };

let cluster: SetupCluster;
let users: readonly Environment[];

/** Returns both output streams. */
const runAs = (user: number) => async (script: string) =>
  (await cluster.workstation.run(`set -e; exec 2>&1; ${script}`, { env: users[user] ?? {} })).trim();
const [admin, kim, lee] = [runAs(0), runAs(1), runAs(2)];

beforeAll(async () => {
  cluster = await startSetupCluster({ masters: 1, agents: 1 });
  users = [cluster.admin];
  await admin(
    "tepui namespace create lab --allow plain-processes --allow host-network --allow root=all --max share=100",
  );
  users = [
    ...users,
    ...(await Promise.all(["kim", "lee"].map((name) => cluster.member(name, "lab", "developer")))),
  ];
});

afterAll(() => cluster?.destroy());

test("replacing a colleague's job says so, and stopping by name leaves their run", async () => {
  const kims = await kim("tepui job run a5 -d -- sleep 900");
  expect(await lee("tepui job run a5 -d -- sleep 901")).toContain(
    "replaced the job /lab/a5, which lab:kim had defined",
  );
  expect(await lee("tepui job stop a5")).toContain(`skipped run ${kims}, which belongs to lab:kim`);
  expect(await lee("! tepui job stop a5")).toContain("no active runs of yours");
  expect(await kim(`echo '{"id": "a5", "run": {"cmd": "true"}}' | tepui job apply -`)).toMatch(
    /lee had defined.*keep the old definition.*tepui job update/s,
  );
  expect(await lee(`tepui job stop ${kims}`)).toContain(`stopped run ${kims}, which belongs to lab:kim`);
  expect(await kim(`tepui job show ${kims}`)).toMatch(/kim +stopped .* stopped by lab:lee/);
  expect(await kim("tepui job ls a5")).toMatch(/a5 +\d +0 +0 /);
});

test("--after a job that has succeeded runs a submission, and says why a job waits", async () => {
  await kim("tepui job run prepare -- true");
  const reason = "runs after the next success of /lab/prepare";
  expect(await kim("tepui job run report --after prepare -- true")).toContain(reason);
  expect(await kim("tepui why report")).toContain(reason);
  expect(await kim("tepui job submit --after prepare -f -- 'echo $((6 * 7))'")).toMatch(
    /\(succeeded\).*^42$/ms,
  );
});

test("held and dependent submissions say why they wait, and survive a restart", async () => {
  const first = await kim("tepui job submit --cpus 64 -- echo one 2>/dev/null");
  const second = await lee(`tepui job submit --after ${first} -- echo two`);
  await kim(`tepui job hold ${first}; tepui job update ${first} --cpus 1 --priority 7 --time-limit 5m`);
  for (const server of cluster.masters) {
    await cluster.stop(server, "services", "SIGKILL");
    await cluster.start(server, "services");
  }
  await expect
    .poll(() => kim(`tepui job show ${first}`), POLL)
    .toMatch(/held +7 .*Time limit: 5m.*held by lab:kim/s);
  for (const command of [`why ${first} ${second}`, "queue"])
    expect(await kim(`tepui ${command}`)).toMatch(
      new RegExp(`held by lab:kim.*starts when run ${first}`, "s"),
    );
  expect(await kim(`tepui job release ${first}; tepui job wait ${first} ${second}`)).toMatch(
    /kim +succeeded.*lee +succeeded/s,
  );
  expect(await kim(`tepui job logs ${first} ${second}`)).toMatch(/^one$.*^two$/ms);
  expect(await kim("tepui job ls")).not.toContain("submission");
  expect(await kim(`tepui job rm ${first}; ! tepui job wait ${first}`)).toContain("not found");
});

test("a running submission is extended beyond its time limit", async () => {
  const started = `${cluster.workstation.home}/started`;
  const id = await kim(`tepui job submit --time-limit 10 -- 'touch ${started}; sleep 14'`);
  await kim(`until [ -e ${started} ]; do sleep 0.2; done; tepui job update ${id} --time-limit 1m`);
  expect(await kim(`tepui job wait ${id}`)).toContain("succeeded");
});

test("the queue has the id with which to cancel a submission, and why names who did", async () => {
  const id = await kim("tepui job submit spare --hold -- true");
  expect.soft(await kim("tepui queue spare")).toMatch(new RegExp(`job +${id} .+ on hold `));
  expect.soft(await lee(`tepui job update ${id} --priority 1`)).toContain("including your colleagues'");
  expect.soft(await kim(`tepui job update ${id} --priority -1`)).toBe(`${id} updated`);
  expect.soft(await lee(`tepui job cancel ${id} || tepui job stop ${id}`)).not.toContain("unknown command");
  expect.soft(await kim(`tepui why ${id}`)).toContain("/lab/spare: stopped by lab:lee.");
});

test("a namespace prints its time limits, and an empty list of jobs points to submissions", async () => {
  expect.soft(await admin("tepui namespace create new --max-time-limit 1h")).toMatch(/\n\nTime limit of/);
  expect.soft(await admin("tepui job ls --namespace new")).toContain("tepui job runs");
  expect.soft(await admin("tepui namespace bind-user new new:kim daemon")).toContain("bound user will fail");
});

test("a priority gets a warning, and is refused by its flag above the namespace's maximum", async () => {
  expect.soft(await kim("tepui job submit urgent --hold --priority 3 -- true")).toContain("your colleagues'");
  expect(await admin("tepui namespace update lab --max-priority 3")).toContain("Maximum priority: 3");
  const refusal = "Namespace 'lab' allows a priority of at most 3";
  for (const command of [
    "job submit --priority 4 -- true",
    "job update urgent --priority 4",
    "service run web --priority 4 -- true",
  ])
    expect.soft(await kim(`! tepui ${command}`)).toContain(`--priority: ${refusal}`);
  expect.soft(await kim("! tepui run --priority 4 -- true")).toContain(refusal);
  expect(await admin("tepui namespace update lab --max-priority none")).not.toContain("Maximum priority");
});

test("logs and release say whether a run is held", async () => {
  const id = await kim("tepui job submit --hold --cpus 64 -- true 2>/dev/null");
  expect.soft(await kim(`! tepui job logs ${id}`)).toContain("because it is held");
  expect(await kim(`tepui job release ${id}; tepui job release ${id}`)).toBe(
    `${id} released\n${id} is not held`,
  );
});

test("after a binding, an earlier run gets no suggestion to retry, and one denial of cp", async () => {
  const id = await kim("tepui job submit -n 2 -- false");
  expect(await kim(`! tepui job wait ${id}; tepui job show ${id}`)).toContain("tepui job retry");
  await admin("tepui namespace bind-user lab lab:kim daemon");
  await expect.poll(() => kim(`tepui job show ${id}`), POLL).toMatch(/retry would be refused: .*daemon/);
  await expect.poll(() => kim(`! tepui cp ${id}:stdout ~/results`), POLL).toMatch(/^.*your user\.$/);
});

test("a member's guessed commands work within the namespace", async () => {
  const site =
    "{id: 'site', instances: 2, cpus: 0.1, cmd: 'echo up; sleep 900', upgradeStrategy: {minimumHealthCapacity: 0}}";
  const apply = (run: string) =>
    `echo "[${site}, {id: 'sitemap', run: {cmd: 'true', ${run}}}]" | tepui apply -f -`;
  expect(await kim(`! ${apply("volumes: [{containerPath: 'x', hostPath: '/srv'}]")}`)).toContain(
    "host-mounts",
  );
  expect(await kim("tepui services ls")).not.toContain("site");
  expect(await kim(apply("restart: {retries: 1}"))).toMatch(/lab\/site is running.*lab\/sitemap created/s);
  await expect.poll(() => kim("tepui logs site 2>/dev/null"), POLL).toBe("up\nup");
  expect(await kim("tepui volume create data; tepui volume show data")).toMatch(/^name: +lab\/data$/m);
  expect(await kim("echo x | tepui secret set key; tepui secret show key")).toMatch(/^version: +\d+$/m);
  expect(await kim("tepui network create net; tepui network show net")).toMatch(/^name: +lab\/net$/m);
  expect(await admin("tepui token show lab:kim")).toMatch(/^namespace: +lab$/m);
  expect(await kim("! tepui why stie")).toContain("did you mean /lab/site?");
  await admin(`echo "{id: '/payroll', cmd: 'true', instances: 0}" | tepui apply -`);
  expect(await admin("! tepui why payrol --at 0s")).toContain("did you mean /payroll?");
  expect(await kim("! tepui why payrol; ! tepui why payrol --at 0s")).not.toContain("payroll");
});

test("purging the namespace deletes its submissions", async () => {
  await kim("tepui job submit --hold -- true; tepui job submit long -- sleep 900");
  await admin("tepui namespace rm lab --purge");
  expect(JSON.parse(await admin("tepui job runs --json"))).toEqual([]);
});
