// The leader's side of backups, with an agent that the test plays.
import { expect, test } from "vitest";
import { parseAccess } from "../../../../src/api/backups/input.ts";
import { BACKUP_SCAN_MS } from "../../../../src/api/backups/limits.ts";
import { backupOf, seriesOf, tagsOf } from "../../../../src/api/backups/tags.ts";
import { encryptedValues } from "../../../../src/api/store-keys/encrypted-values.ts";
import type { BackupJobFrame, BackupJobResult } from "../../../../src/contract/backups/frames.ts";
import { createSecretBox } from "../../../../src/host/auth/store-key.ts";
import { assertDefined } from "../../../../src/kernel/assert.ts";
import { FORMAT_VERSION } from "../../../../src/state/format.ts";
import type { NamedVolume } from "../../../../src/state/named-volumes/types.ts";
import { Cluster } from "../../state/support/cluster.ts";
import { parseBody } from "../endpoints/parse-body.ts";
import { sendRequest } from "../support/client.ts";
import { AGENT_INFO, FakeAgent } from "../support/fake-agent.ts";
import { startApi } from "../support/fixture.ts";

const KEY = "a store key of at least 32 characters";
const ACCESS = {
  location: "s3:http://s3/bucket",
  password: "correct horse",
  accessKeyId: "id",
  secretAccessKey: "sesame",
};

/** A cluster with a repository, and the volume `data`, which was restored. */
async function start() {
  const { port, master, clock } = await startApi({}, undefined, { secrets: createSecretBox([KEY]) });
  const call = (method: string, path: string, body?: object) =>
    sendRequest(port, { method, path: `/tepui/v1/${path}`, ...(body && { body: JSON.stringify(body) }) });
  async function connect(knownId?: string) {
    const fake = new FakeAgent(port);
    fake.register(knownId, AGENT_INFO, { takesBackups: true });
    const { agentId } = await fake.nextOf("registered");
    /** Skips the checks of the repository, which never end here. */
    const next = async (): Promise<BackupJobFrame> => {
      const frame = await fake.nextOf("backup-job");
      return ["check", "cancel", "unlock"].includes(frame.job.do) ? await next() : frame;
    };
    const respond = async (result: BackupJobResult = {}) => {
      const frame = await next();
      fake.send({ kind: "backup-result", id: frame.id, ...result });
      return frame;
    };
    return { fake, agentId, next, respond };
  }
  const agent = await connect();
  await Promise.all([call("PUT", "backup-repository", ACCESS), agent.respond()]);
  const tags = tagsOf(master.state(), { owner: "", name: "data", sizeMb: 8 } as NamedVolume);
  const snapshots = [1, 2, 3].map((at) => ({ id: `${at}`.repeat(64), at, tags }));
  await Promise.all([call("POST", "volume-restores?name=data", { at: 2 }), agent.respond({ snapshots })]);
  const restore = await agent.respond();
  const status = async () => JSON.parse((await call("GET", "volume-backups/status?name=data")).text);
  await expect.poll(status).toMatchObject({ restore: { phase: "done" } });
  return { port, master, clock, call, connect, agent, restore, status };
}

test("the secrets reach the agent, stay encrypted in the state, and follow a rotation of the store key", async () => {
  const { master, call, restore } = await start();
  expect(restore).toMatchObject({
    repository: { password: ACCESS.password, s3: { secretAccessKey: "sesame" } },
    job: { backupId: "22222222" },
  });
  const visible = JSON.stringify([master.state().backupRepository, await call("GET", "backup-repository")]);
  expect(visible).not.toMatch(/horse|sesame/);
  const box = createSecretBox(["the new key of at least 32 characters", KEY]);
  const secret = assertDefined(
    [...encryptedValues(master.state())][0]?.reencrypt(box) ?? undefined,
    "secret",
  );
  await master.submit({ kind: "reencrypt-secret", secret });
  expect([...encryptedValues(master.state())]).toMatchObject([{ keyId: box.keyIds()[0] }]);
});

test.each([
  [{}, { hasMasters: true }],
  [{ hasMasters: false }, { hasMasters: false, exemptsMasters: true }],
  [{ location: "/backups" }, { hasMasters: false }],
])("the masters upload their backups to S3 by default: %j", async (fields, expected) => {
  const { call, agent } = await start();
  const [{ text }] = await Promise.all([
    call("PUT", "backup-repository", { ...ACCESS, ...fields }),
    agent.respond(),
  ]);
  const { hasMasters, exemptsMasters } = JSON.parse(text);
  expect({ hasMasters, exemptsMasters }).toEqual(expected);
});

test("a repository that no agent can open is not saved", async () => {
  const { master, call, agent } = await start();
  const response = call("PUT", "backup-repository", { ...ACCESS, location: "/elsewhere" });
  await agent.respond({ error: "wrong password" });
  expect(await response).toMatchObject({ status: 409, text: expect.stringContaining("wrong password") });
  expect(master.state().backupRepository?.location).toBe(ACCESS.location);
});

test("a new leader asks for the same job", async () => {
  const { master, clock, call, connect, agent, status } = await start();
  await call("POST", "volume-backups?name=data", { policy: { intervalMs: 60_000 } });
  const { id, job } = await agent.next();
  expect(job).toMatchObject({ do: "backup" });
  master.loseLeadership(null);
  master.winLeadership();
  const again = await connect(agent.agentId);
  clock.advance(BACKUP_SCAN_MS);
  expect(await again.respond({ backupId: "4" })).toMatchObject({ id });
  await expect.poll(status).toMatchObject({ newest: { backupId: "4" } });
});

test("a failed scheduled backup is in the metrics", async () => {
  const { port, call, agent } = await start();
  await call("POST", "volume-backups?name=data", { policy: { intervalMs: 60_000 } });
  await agent.respond({ error: "no route" });
  await expect
    .poll(async () => (await sendRequest(port, { method: "GET", path: "/metrics" })).text, {
      timeout: 10_000,
    })
    .toContain("tepui_volume_backups_failing 1");
});

test("the backups of a deleted namespace and of another cluster are foreign", () => {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  const create = () =>
    cluster.do({
      kind: "create-namespace",
      name: "shop",
      members: [],
      policy: {},
      quota: null,
      force: false,
    });
  const volume = { owner: "namespace:shop", name: "shop/data", sizeMb: 8 } as NamedVolume;
  create();
  const [snapshot, series] = [
    { id: "1", at: 1, tags: tagsOf(cluster.state, volume) },
    seriesOf(cluster.state, volume),
  ];
  expect(backupOf(cluster.state, snapshot)).toMatchObject({ ...volume, isForeign: false });
  expect(backupOf({ ...cluster.state, clusterId: "other" } as Cluster["state"], snapshot).isForeign).toBe(
    true,
  );
  cluster.do({ kind: "delete-namespace", name: "shop" });
  expect(backupOf(cluster.state, snapshot).isForeign).toBe(true);
  create();
  expect(backupOf(cluster.state, snapshot).isForeign).toBe(true);
  expect(seriesOf(cluster.state, volume)).not.toBe(series);
});

test("locations and policies are normalized or refused", () => {
  const locationOf = (location: string) => {
    const access = parseAccess({ ...ACCESS, location });
    return access.ok ? access.value.location : null;
  };
  expect([" https://s3/bucket/ ", "/mnt//backups/"].map(locationOf)).toEqual([
    "s3:https://s3/bucket",
    "/mnt/backups",
  ]);
  for (const location of [
    "backups",
    "rclone:x:y",
    "sftp:h:/x",
    "s3://bucket/x",
    "s3:https://s3",
    "s3:https://a:b@s3/x",
  ])
    expect(locationOf(location), location).toBeNull();
  expect(parseAccess({ ...ACCESS, secretAccessKey: undefined }).ok).toBe(false);
  for (const policy of [
    { keep: {} },
    { keep: { last: 0 } },
    { keep: { tag: 1 } },
    { intervalMs: 1 },
    { location: "/" },
  ])
    expect(parseBody("POST /tepui/v1/volume-backups", { policy }).ok, JSON.stringify(policy)).toBe(false);
});
