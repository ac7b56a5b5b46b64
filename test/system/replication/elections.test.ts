// Everyday commands and API calls succeed while the leader is stalled or transfers its leadership, again and again.
// Guards: nothing.
import { once } from "node:events";
import { mkdir, writeFile } from "node:fs/promises";
import { request } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import { clusterTarget, sendToLeader } from "../../../src/cli/client/masters.ts";
import { changeMembers } from "../../../src/cli/client/members.ts";
import { Store } from "../../../src/frameworks/sdk/index.ts";
import { connectToLeader } from "../../../src/frameworks/sdk/transport/leader-client.ts";
import { assertDefined } from "../../../src/kernel/assert.ts";
import { eventually, getJson, postJson, startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { type RunningCommand, startTepui, tepui } from "../../support/tepui.ts";

const STALL_MS = 1_500;
const STABLE_MS = 1_000;
const CALL_INTERVAL_MS = 200;
const ELECTIONS_MIN = 4;

let cluster: TestCluster;
let services: RunningCommand;

const local = (name: string) => join(cluster.dataDirectory, name);
const target = () => clusterTarget({ master: cluster.apis, timeout: 20 });
const servicesPort = () => cluster.port + 90;
const servicesUrl = (path: string) => `http://127.0.0.1:${servicesPort()}${path}`;

beforeAll(async () => {
  cluster = await startTestCluster({ masters: 3, agents: 1 });
  await cluster.ready();
  const listeners = ["--port", `${servicesPort()}`, "--docker-socket", local("docker.sock")];
  services = startTepui(["services", "--master", cluster.apis.join(","), ...listeners]);
  await eventually(
    "the frameworks",
    () =>
      Promise.all([
        getJson(servicesUrl("/v1/jobs")),
        getJson(servicesUrl("/v2/apps")),
        docker("GET", "/volumes"),
      ]),
    undefined,
    services.stderr,
  );
  await sendToLeader(target(), "POST", "/tepui/v1/namespaces", { name: "shop" });
  await mkdir(local("project"));
  await writeFile(local("project/input"), "uploaded\n");
});

afterAll(async () => {
  services?.child.kill();
  await services?.ended;
  await cluster?.destroy();
});

async function docker(method: string, path: string, body?: object): Promise<void> {
  const headers = { "Content-Type": "application/json" };
  const outgoing = request({ socketPath: local("docker.sock"), method, path, headers });
  const [response] = await once(outgoing.end(JSON.stringify(body)), "response");
  expect(response.statusCode, await text(response)).toBeLessThan(300);
}

async function run(line: string): Promise<string> {
  const { code, stdout, stderr } = await tepui(line.split(" "), {
    env: { TEPUI_MASTER: cluster.apis.join(",") },
  });
  expect.soft(code, `${line}: ${stdout}${stderr}`).toBe(0);
  return stdout.trim();
}

async function runCommands(): Promise<void> {
  await run("service run --name web --cpus 0.1 -- sleep 600");
  expect.soft(await run("exec web -- echo inside")).toBe("inside");
  await run("service scale web 2");
  expect.soft(await run("state")).toContain("marathon");
  const job = await run(`job submit --upload ${local("project")} -- cat input`);
  await run(`job wait ${job}`);
  expect.soft(await run(`job logs ${job}`)).toContain("uploaded");
  expect.soft(await run("run --cpus 0.1 -- echo once")).toBe("once");
  expect.soft(await run("ps")).toContain("web");
}

/** Returns the former leader. */
async function disturbLeader(round: number): Promise<string> {
  const leader = await cluster.ready();
  await sleep(STABLE_MS);
  if (round % 2 === 0) {
    const pid = assertDefined(leader.pid(), "the leader's process");
    process.kill(pid, "SIGSTOP");
    await sleep(STALL_MS);
    process.kill(pid, "SIGCONT");
  } else {
    const { name: id } = assertDefined(
      cluster.masters.find((each) => each !== leader),
      "a follower",
    );
    await changeMembers({ kind: "transfer", id }, target());
  }
  return leader.name;
}

/** A write that cannot be repeated may report an unknown outcome. A repeated one would fail with a conflict. */
async function sendOnce(method: string, path: string, body: object): Promise<void> {
  await sendToLeader(target(), method, path, body).catch((error: Error) =>
    expect(error.message).toContain("may or may not take effect"),
  );
}

/** A process for each call would seldom hit an election, so these call the CLI's client and the APIs directly. */
function frequentCalls(): Record<string, (round: number) => Promise<unknown>> {
  const store = new Store({ masters: cluster.apis, name: "rounds" });
  const sdk = connectToLeader({ masters: cluster.apis });
  const ticket = { method: "POST", path: "/tepui/v1/images/tickets", body: '{"action":"upload"}' } as const;
  return {
    "the CLI's writes": async (round) => {
      await sendOnce("PUT", "/tepui/v1/namespaces/shop/members/kim", {
        role: round % 2 === 0 ? "viewer" : "developer",
      });
      if (round % 4 === 0) await sendOnce("POST", "/tepui/v1/namespaces", { name: `team${round}` });
    },
    "the SDK's store": async (round) =>
      expect(await store.change({ expect: { [round]: 0 }, put: { [round]: "" } })).toMatchObject({
        ok: true,
      }),
    "a request that needs an agent": async () => {
      const response = await sdk.requestText(ticket);
      expect(response.status, response.text).toBe(200);
    },
    "the services API": (round) =>
      postJson(servicesUrl("/v2/apps"), { id: `/idle${round}`, cmd: "true", instances: 0 }),
    "the Engine API": async (round) => {
      await docker("POST", "/volumes/create", { Name: `data${round}` });
      await docker("GET", `/volumes/data${round}`);
    },
  };
}

test("commands and API calls succeed through repeated elections", async () => {
  let [elections, areCommandsDone] = [0, false];
  const isDone = () => areCommandsDone && elections >= ELECTIONS_MIN;
  const failures = new Set<string>();
  const elect = async () => {
    for (let round = 0; !isDone(); round++)
      if ((await disturbLeader(round)) !== (await cluster.leader()).name) elections++;
  };
  const calls = Object.entries(frequentCalls()).map(async ([name, call]) => {
    for (let round = 0; !isDone(); await sleep(CALL_INTERVAL_MS))
      await call(round++).catch((error: Error) => failures.add(`${name}: ${error.message}`));
  });
  const commands = runCommands().finally(() => {
    areCommandsDone = true;
  });
  await Promise.all([elect(), commands, ...calls]);
  expect([...failures]).toEqual([]);
});
