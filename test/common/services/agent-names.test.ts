// Three agents share a hostname. Every sentence names an agent by its own name.
// Guards: nothing.
import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import type { Cluster } from "../cluster/cluster.ts";
import { clusterTests } from "../cluster/tests.ts";
import { sleeper } from "./running.ts";

const HOSTNAME = "sharedhost";
const NAMES = ["red", "green", "blue"];
const SENTENCE_FIELDS = new Set([
  "text",
  "summary",
  "message",
  "reason",
  "detail",
  "action",
  "cause",
  "remedy",
]);

const agents = NAMES.map((name) => ({ hostname: HOSTNAME, attributes: { "tepui.name": name } }));
const test = clusterTests({ agents }, (cluster) =>
  cluster.createNamespace("shop", "--max share=100"),
).inProcessOnly;

function on(name: string, fields: object = {}) {
  return { constraints: [["tepui.name", "IS", name]], ...fields };
}

function sentencesIn(json: string): readonly string[] {
  const found: string[] = [];
  JSON.parse(json, (field, value) => {
    if (SENTENCE_FIELDS.has(field) && typeof value === "string") found.push(value);
    return value;
  });
  return found;
}

/** Everything that `why`, `events`, the problem list and the Timeline say about the workloads. */
async function allText({ admin }: Cluster, ...workloads: readonly string[]): Promise<string> {
  const lines = [await admin.run("events")];
  for (const name of workloads) lines.push(await admin.run(`why ${name}`));
  for (const view of ["problems", "timeline", "diagnoses"])
    lines.push(sentencesIn(await admin.get(`/tepui/v1/history/${view}`)).join("\n"));
  const text = lines.join("\n");
  expect(text.split("\n").filter((line) => line.includes(HOSTNAME))).toEqual([]);
  return text;
}

test("crashes of a service and of a job", async (cluster) => {
  const { admin } = cluster;
  expect(await admin.get("/slaves")).toContain(`"hostname":"${HOSTNAME}"`);
  await admin.run("service apply - -d", sleeper("crash", 0.1, on("red", { cmd: "sleep 1; exit 3" })));
  const placement = { constraints: [{ attribute: "tepui.name", operator: "IS", value: "blue" }] };
  const restart = { policy: "ON_FAILURE" };
  const run = { cmd: "sleep 1; exit 4", cpus: 0.1, mem: 32, disk: 0, placement, restart };
  await admin.request("POST", "/v1/jobs", { id: "shop.site.mail", run });
  await admin.request("POST", "/v1/jobs/shop.site.mail/runs", {});
  await admin.shows("why /shop/site/mail", "(on blue)");
  await admin.shows("why /shop/crash", "(on red)");
  expect(await allText(cluster, "/shop/crash", "/shop/site/mail")).toMatch(/shop\/crash crashed.*on red/);
  await admin.request("DELETE", "/v2/apps/shop/crash?force=true");
});

test("a member finds a job by its relative name", async (cluster) => {
  const kim = await cluster.member("kim", "shop");
  for (const name of ["site/mail", "site.mail", "/shop/site/mail"])
    expect(await kim.run(`why ${name}`)).toContain("Job /shop/site/mail:");
});

test("a release step", async (cluster) => {
  const labels = { TEPUI_RELEASE_COMMAND: "sleep 60" };
  await cluster.admin.run("service apply - -d", sleeper("step", 0.1, on("blue", { labels })));
  await cluster.admin.shows("why /shop/step", "release step: it is running on blue");
  await allText(cluster, "/shop/step");
});

test("a drain says why a pinned service cannot move", async (cluster) => {
  const { admin } = cluster;
  await admin.run("service apply -", sleeper("pinned", 0.1, on("red")));
  await admin.post("/tepui/v1/drains", { agent: "red" });
  await sleep(10_000);
  const reason =
    /the task would fit on red, which is draining, and no active agent meets its constraint .*red.*; change the constraint/;
  const [{ waitsFor }] = JSON.parse(await admin.get("/tepui/v1/drains?agent=red")).drains;
  expect(waitsFor.detail).toMatch(/^service \/shop\/pinned cannot move, because /);
  expect(waitsFor.detail).toMatch(reason);
  const text = await allText(cluster, "/shop/pinned");
  expect(text).toMatch(reason);
  expect(text).toContain("1 instance must leave red");
  await admin.run("agents reactivate red");
});

test("absent agents with volumes, each with the advice for its own instance", async (cluster) => {
  const { admin } = cluster;
  await admin.run("service run --name shop/files --cpus 0.1 --mem 32 -v files:files -- sleep 9000");
  const volumes = [{ containerPath: "data", mode: "RW", persistent: { size: 10 } }];
  const constraints = [["tepui.name", "UNIQUE"]];
  const container = { type: "MESOS", volumes };
  await admin.run("service apply -", sleeper("db", 0.1, { instances: 3, container, constraints }));
  const { tasks } = JSON.parse(await admin.get("/v2/apps/shop/db/tasks"));
  expect((await admin.run("service volumes shop")).match(/red|green|blue/g)?.sort()).toEqual(
    NAMES.toSorted(),
  );
  for (const agent of cluster.agents) await agent.stop("SIGKILL");
  await sleep(20_000);
  const text = await allText(cluster, "/shop/db", "/shop/files", "/shop/pinned");
  for (const name of NAMES) expect(text).toContain(`volume unavailable: agent ${name} `);
  const [{ causes }] = JSON.parse(await admin.get("/tepui/v1/history/diagnoses?search=/shop/db")).diagnoses;
  expect(tasks).toHaveLength(3);
  for (const { id, slaveId } of tasks) {
    const { advice } = causes.find(({ agent }: { agent?: { id: string } }) => agent?.id === slaveId);
    expect(id).toContain(/--instance (\S+)`/.exec(advice)?.[1]);
  }
});
