// A cluster bootstrapped by one master grows to three. That initial member's disk is then wiped, and it restarts with
// its original single-member flags. If another member reaches it, it rejoins without bootstrapping. Otherwise it
// bootstraps a new cluster: the two never merge, and both log instructions for the operator.
// Guards: data.
import { readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, expect, test } from "vitest";
import { eventually, getJson, startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { type RunningCommand, startTepui, tepui } from "../../support/tepui.ts";

const PORT_STEP = 10;
const RAFT_OFFSET = 2;

interface Status {
  readonly role: string;
  readonly ready: boolean;
  readonly groupId: string | null;
  readonly appliedIndex: number;
  readonly leader: { readonly id: string } | null;
  readonly members: readonly { readonly id: string }[];
}

let cluster: TestCluster;
const joined: Map<number, RunningCommand> = new Map();

afterEach(async () => {
  for (const number of joined.keys()) await stop(number);
  await cluster.destroy();
});

function addresses(number: number): { readonly raft: string; readonly api: string } {
  const api = cluster.port + (number - 1) * PORT_STEP;
  return { raft: `127.0.0.1:${api + RAFT_OFFSET}`, api: `127.0.0.1:${api}` };
}

function launch(number: number): void {
  const { raft, api } = addresses(number);
  const args = ["master", "--join", "--id", `m${number}`, "--member", `m${number}=${raft},${api}`];
  const dir = ["--data-dir", join(cluster.dataDirectory, `m${number}`)];
  joined.set(number, startTepui([...args, ...dir]));
}

async function stop(number: number): Promise<void> {
  const running = joined.get(number);
  joined.delete(number);
  running?.child.kill("SIGTERM");
  await running?.ended;
}

function status(number: number): Promise<Status> {
  return getJson(`http://${addresses(number).api}/tepui/v1/status`) as Promise<Status>;
}

async function members(...args: string[]): Promise<{ readonly groupId: string; readonly leader: string }> {
  const masters = [1, 2, 3, 4].map((number) => addresses(number).api).join(",");
  const ended = await tepui(["members", ...args, "--json", "--timeout", "60", "--master", masters]);
  expect(ended.code, ended.stderr).toBe(0);
  return JSON.parse(ended.stdout) as { groupId: string; leader: string };
}

/**
 * Bootstraps m1 alone, then adds m2 and m3.
 * @returns the group id
 */
async function growToThree(): Promise<string> {
  cluster = await startTestCluster({ masters: 1, agents: 0 });
  await cluster.ready();
  for (const number of [2, 3]) {
    launch(number);
    const { raft, api } = addresses(number);
    await members("add", `m${number}`, raft, api, "--promote");
  }
  const { groupId } = await members("list");
  expect(groupId).toMatch(/^[0-9a-f]{32}$/);
  await eventually("all members to report the group id", async () => {
    const all = await Promise.all([1, 2, 3].map(status));
    return all.every((each) => each.groupId === groupId);
  });
  return groupId;
}

async function wipeInitialMember(): Promise<void> {
  await rm(join(cluster.dataDirectory, "m1"), { recursive: true });
  cluster.masters[0]?.start();
}

function initialMemberLog(): Promise<string> {
  return readFile(join(cluster.dataDirectory, "logs", "m1.log"), "utf8");
}

test("a wiped initial member rejoins the cluster instead of bootstrapping", async () => {
  const groupId = await growToThree();
  await cluster.masters[0]?.stop("SIGKILL");
  await eventually("another leader", async () => (await status(2)).ready || (await status(3)).ready);
  await wipeInitialMember();
  await eventually("m1 to catch up", async () => {
    const [one, two] = [await status(1), await status(2)];
    return one.groupId === groupId && one.appliedIndex === two.appliedIndex && one.members.length === 3;
  });
  expect((await members("list")).groupId).toBe(groupId);
  expect((await initialMemberLog()).match(/"leading"|\bleading\b/g) ?? []).toHaveLength(1);
});

test("a wiped initial member that no peer reaches bootstraps a new cluster, and the two clusters reject each other", async () => {
  const old = await growToThree();
  await cluster.masters[0]?.stop("SIGKILL");
  await stop(2);
  await stop(3);
  await wipeInitialMember();
  const other = await eventually("m1 to become leader of a new cluster", async () => {
    const one = await status(1);
    return one.ready && one.groupId !== null ? one.groupId : undefined;
  });
  expect(other).not.toBe(old);
  launch(2);
  launch(3);
  await eventually(
    "the old cluster to elect a leader",
    async () => (await status(2)).ready || (await status(3)).ready,
  );
  const advice = "stop it, empty its data directory and start it with --join under a new name";
  await eventually("m1 to log the rejection", async () => {
    const log = await initialMemberLog();
    return log.includes("refused: this data directory belongs to another cluster") && log.includes(advice);
  });
  await eventually("the other masters to log the rejection", () => {
    const outputs = [2, 3].map((number) => `${joined.get(number)?.stdout()}${joined.get(number)?.stderr()}`);
    return outputs.every(
      (each) => each.includes("refused: the data directory of m1") && each.includes(advice),
    );
  });
  const [one, two, three] = [await status(1), await status(2), await status(3)];
  expect([one.groupId, two.groupId, three.groupId]).toEqual([other, old, old]);
  expect([one.leader?.id, one.members.length, two.members.length]).toEqual(["m1", 1, 3]);

  // Follows the instructions in the log.
  await cluster.masters[0]?.stop("SIGTERM");
  await members("remove", "m1");
  await rm(join(cluster.dataDirectory, "m1"), { recursive: true });
  launch(4);
  const { raft, api } = addresses(4);
  expect((await members("add", "m4", raft, api, "--promote")).groupId).toBe(old);
  await eventually("m4 to report the group id", async () => (await status(4)).groupId === old);
});
