// The base of Kubernetes' executors against a scripted agent.
import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { expect, test, vi } from "vitest";
import { runExecutor } from "../../../../../src/frameworks/kubernetes/executors/run-executor.ts";
import type { ProgramName } from "../../../../../src/frameworks/kubernetes/model.ts";
import { deferred } from "../../../../../src/kernel/deferred.ts";
import { silentLogger } from "../../../../../src/kernel/ports.ts";
import { ScriptedAgent } from "../../sdk/scripted-agent.ts";
import { temporaryDir } from "./support.ts";

const WAIT = { timeout: 20_000, interval: 5 };
const CONFIGURE = {
  kind: "configure",
  revision: "1",
  files: { "a.key": "secret" },
  gateway: "g1",
  apiServers: [],
};

async function start(
  programs: readonly ProgramName[] = [],
  configure = async (): Promise<void> => undefined,
  stopped: Promise<void> = Promise.resolve(),
) {
  const [agent, privateDir] = [new ScriptedAgent(), temporaryDir()];
  agent.data = JSON.stringify({ kind: "node", spec: { programs: { downloads: {} } } });
  const seen: string[] = [];
  const ended = runExecutor(
    {
      programs,
      start: async () => ({
        hello: () => ({ version: "v1", addresses: [] }),
        configure: ({ gateway }, changed) =>
          configure().then(() => void seen.push(`${gateway} [${[...changed]}]`)),
        launch: ({ name }) => void seen.push(`launch ${name}`),
        stop() {
          seen.push("stop");
          return stopped;
        },
      }),
    },
    silentLogger,
    agent.options({ TEPUI_PRIVATE_DIR: privateDir }),
  );
  await agent.clock.advance(0);
  agent.launch("own", { kind: "node" });
  const send = (message: object) =>
    agent.send({ type: "MESSAGE", message: { data: Buffer.from(JSON.stringify(message)) } });
  const revisions = () =>
    agent.calls.flatMap(({ message }) =>
      message ? [JSON.parse(Buffer.from(message.data).toString()).revision] : [],
    );
  return { agent, privateDir, seen, ended, send, revisions };
}

test("an executor asks until it is configured, applies only changes, and stops when its task is killed", async () => {
  const { agent, privateDir, seen, ended, send, revisions } = await start();
  agent.launch("pod", { kind: "pod" });
  await agent.clock.advance(500);
  expect(revisions()).toEqual([null, null]);
  const addresses = (gateway: string) => ({ kind: "addresses", gateway, apiServers: [] });
  for (const message of [addresses("early"), CONFIGURE, CONFIGURE, addresses("g1"), addresses("g2")])
    send(message);
  await vi.waitFor(() => expect(seen).toEqual(["launch pod", "g1 [a.key]", "g2 []"]), WAIT);
  const key = join(privateDir, "pki", "a.key");
  expect([readFileSync(key, "utf8"), statSync(key).mode & 0o777]).toEqual(["secret", 0o600]);
  await agent.clock.advance(10_000);
  expect(revisions()).toEqual([null, null, "1"]);

  agent.send({ type: "KILL", kill: { task_id: { value: "own" } } });
  await ended;
  expect(seen.at(-1)).toBe("stop");
  expect(agent.updates()).toEqual(["own TASK_STARTING", "own TASK_KILLED The task was killed"]);
});

test("an executor follows the addresses while it stops", async () => {
  const evicted = deferred();
  const { agent, seen, ended, send } = await start([], undefined, evicted.promise);
  send(CONFIGURE);
  await vi.waitFor(() => expect(seen).toHaveLength(1), WAIT);
  agent.send({ type: "KILL", kill: { task_id: { value: "own" } } });
  await vi.waitFor(() => expect(seen).toContain("stop"), WAIT);
  send({ kind: "addresses", gateway: "g2", apiServers: ["moved:6443"] });
  await vi.waitFor(() => expect(seen.at(-1)).toBe("g2 []"), WAIT);
  evicted.resolve();
  await ended;
});

test("a missing program fails the executor's task", async () => {
  const { agent, ended } = await start(["kubelet"]);
  await ended;
  expect(agent.updates().at(-1)).toMatch(/^own TASK_FAILED Agent a1 does not have kubelet/);
});

test("an error in the first configuration fails the executor's task", async () => {
  const { agent, ended, send } = await start([], () => Promise.reject(new Error("no port")));
  send(CONFIGURE);
  await ended;
  expect(agent.updates().at(-1)).toBe("own TASK_FAILED no port");
});
