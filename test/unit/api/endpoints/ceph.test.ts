// The leader's side of Ceph, with an agent that the test plays.
import { expect, test, vi } from "vitest";
import { parseCephAccess } from "../../../../src/api/ceph/access.ts";
import { CEPH_DELETION_DELAY_MS, CEPH_MONITORS_MAX } from "../../../../src/api/ceph/limits.ts";
import { encryptedValues } from "../../../../src/api/store-keys/encrypted-values.ts";
import { checkCeph } from "../../../../src/cli/commands/doctor/ceph.ts";
import type { AgentVerdict } from "../../../../src/contract/admission/frames.ts";
import { createSecretBox } from "../../../../src/host/auth/store-key.ts";
import { assertDefined } from "../../../../src/kernel/assert.ts";
import { ok } from "../../../../src/kernel/result.ts";
import { sendRequest } from "../support/client.ts";
import { AGENT_INFO, FakeAgent } from "../support/fake-agent.ts";
import { startApi } from "../support/fixture.ts";
import { parseBody } from "./parse-body.ts";

const STORE_KEY = "a store key of at least 32 characters";
const ACCESS = { monitors: ["mon.invalid"], pool: "rbd", user: "client.tepui", key: "AQDsesame==" };

async function start() {
  const { port, master, clock, logs } = await startApi({}, undefined, {
    secrets: createSecretBox([STORE_KEY]),
  });
  const call = (method: string, path: string, body?: object) =>
    sendRequest(port, { method, path: `/tepui/v1/${path}`, ...(body && { body: JSON.stringify(body) }) });
  async function connect() {
    const fake = new FakeAgent(port);
    fake.passesAdmission = false;
    fake.register(undefined, AGENT_INFO, { takesRbd: true });
    await fake.nextOf("registered");
    const respond = async (verdict: Partial<AgentVerdict>) => {
      const { id, ceph } = await fake.nextOf("admission-query");
      fake.send({ kind: "admission-result", id, status: "passed", reason: "", ...verdict });
      return ceph;
    };
    return { fake, respond };
  }
  const agent = await connect();
  await Promise.all([call("PUT", "ceph", ACCESS), agent.respond({ fsid: "one" })]);
  await call("POST", "rbd-volumes", { name: "data" });
  return { port, master, clock, logs, call, connect, agent, list: await agent.fake.nextOf("rbd-volumes") };
}

test("the key reaches the agent, is in no response or log, and follows a rotation of the store key", async () => {
  const { master, logs, call, list } = await start();
  expect(list).toMatchObject({
    access: { user: "tepui", key: ACCESS.key },
    volumes: [{ fsid: "one", sizeMb: 1024 }],
  });
  const texts = [(await call("GET", "ceph")).text, (await call("GET", "volumes")).text];
  expect(texts.map((text) => JSON.parse(text))).toMatchObject([
    { volumes: 1 },
    { rbd: { unsupportedAgents: [] } },
  ]);
  expect(JSON.stringify([master.state().ceph, texts, logs])).not.toContain("sesame");
  const box = createSecretBox(["the new key of at least 32 characters", STORE_KEY]);
  const secret = assertDefined(
    [...encryptedValues(master.state())][0]?.reencrypt(box) ?? undefined,
    "secret",
  );
  await master.submit({ kind: "reencrypt-secret", secret });
  expect([...encryptedValues(master.state())]).toMatchObject([{ keyId: box.keyIds()[0] }]);
});

test.each([
  [{ status: "refused", reason: "was denied" }, "was denied"],
  [{ fsid: "two" }, "Ceph cluster"],
] as const)("a check that ends with %j saves nothing, and is reported", async (verdict, cause) => {
  const { master, call, agent } = await start();
  const [put] = await Promise.all([
    call("PUT", "ceph", { ...ACCESS, user: "other" }),
    agent.respond(verdict),
  ]);
  expect(put).toMatchObject({ status: 409, text: expect.stringContaining(cause) });
  expect(master.state().ceph?.config?.user).toBe("tepui");
  const [get] = await Promise.all([call("GET", "ceph?check=true"), agent.respond(verdict)]);
  expect(JSON.parse(get.text).agents).toMatchObject([{ error: expect.stringContaining(cause) }]);
});

test("a check says what an agent without Ceph's programs lacks", async () => {
  const { port, call, agent } = await start();
  const plain = new FakeAgent(port);
  plain.register(undefined, { ...AGENT_INFO, hostname: "plain" });
  await plain.nextOf("registered");
  const [get] = await Promise.all([call("GET", "ceph?check=true"), agent.respond({ fsid: "one" })]);
  expect(JSON.parse(get.text).agents).toMatchObject([
    { error: null },
    { error: expect.stringContaining("Agent plain cannot attach Ceph volumes: install ceph-common") },
  ]);
});

const parse = (body: object) => parseBody("PUT /tepui/v1/ceph", body, parseCephAccess);

test("invalid settings and volumes are refused by name", async () => {
  const monitors = (length: number) => ({ monitors: Array.from({ length }, () => "v2:[::1]:3300") });
  expect(parse({ ...ACCESS, ...monitors(CEPH_MONITORS_MAX) }).ok).toBe(true);
  for (const change of [
    monitors(0),
    monitors(CEPH_MONITORS_MAX + 1),
    { monitors: ["a b"] },
    { pool: "a/b" },
    { user: "-n" },
    { key: "a\nb" },
  ])
    expect(parse({ ...ACCESS, ...change })).toMatchObject({
      error: expect.stringMatching(`^"${Object.keys(change)}(.0)?" must`),
    });
  const { call } = await start();
  expect((await call("POST", "rbd-volumes", { name: "tiny", size: 15 })).text).toContain("at least 16 MB");
  expect((await call("POST", "rbd-volumes", { name: "tiny", size: 16 })).status).toBe(200);
  expect((await call("POST", "volumes", { name: "new", driver: "rbd" })).status).toBe(400);
});

test("a deletion is repeated by the next leader on another agent", async () => {
  const { master, clock, call, connect, agent, list } = await start();
  await call("DELETE", "volumes?name=data");
  clock.advance(CEPH_DELETION_DELAY_MS);
  await agent.respond({ status: "refused", reason: "timed out" });
  await expect.poll(() => master.state().ceph?.discarded[0]?.problem).toContain("timed out");
  master.loseLeadership(null);
  master.winLeadership();
  const other = await connect();
  clock.advance(CEPH_DELETION_DELAY_MS);
  expect(await other.respond({})).toMatchObject({ do: "delete", image: list.volumes[0]?.image, fsid: "one" });
  await expect.poll(() => master.state().ceph?.discarded).toEqual([]);
});

test("no image is deleted for a removal that may not be committed", async () => {
  const { master, clock, call, agent } = await start();
  await call("DELETE", "volumes?name=data");
  vi.spyOn(master, "confirmRead").mockResolvedValueOnce(false);
  clock.advance(CEPH_DELETION_DELAY_MS);
  const [, next] = await Promise.all([call("GET", "ceph?check=true"), agent.respond({ fsid: "one" })]);
  expect(next?.do).toBe("check");
});

test("doctor names an orphaned image's volume, but no image that a volume got during the search", async () => {
  const { call, agent, list } = await start();
  const findings = checkCeph(async (path) => ok((await call("GET", path.replace("/tepui/v1/", ""))).text));
  await agent.respond({ fsid: "one" });
  const { id, ceph } = await agent.fake.nextOf("admission-query");
  const known = list.volumes.map(({ image }) => image);
  expect(ceph).toMatchObject({ known, prefix: known[0]?.replace(/\w+-\d+$/, "") });
  const created = JSON.parse((await call("POST", "rbd-volumes", { name: "new" })).text).image.split("/")[1];
  const images = ["lost", created].map((image) => ({ image, sizeMb: 64, volume: "shop/db" }));
  agent.fake.send({
    kind: "admission-result",
    id,
    status: "passed",
    reason: "",
    orphans: { count: 5, images },
  });
  expect((await findings).slice(1)).toMatchObject([
    { status: "warning", message: "orphaned image rbd/lost (64 MB) has data of volume shop/db" },
    { message: "orphaned images that are not shown: 3" },
  ]);
});

test("only an admin's explicit choice turns on encryption, which drops the monitors of protocol 1", () => {
  const fields = { monitors: ["10.0.0.1", "v1:10.0.0.2:6789"], pool: "rbd", user: "tepui", key: "a2V5" };
  expect(parse(fields)).toEqual({ ok: true, value: fields });
  expect(parse({ ...fields, isEncrypted: true })).toMatchObject({
    value: { monitors: ["10.0.0.1:3300"] },
  });
  expect(parse({ ...fields, isEncrypted: "false" })).toMatchObject({ ok: false });
});
