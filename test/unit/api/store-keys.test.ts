// Rotation of the store key: which key encrypts, which masters may join, and re-encryption.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { keyIdOf, type SecretBox } from "../../../src/api/store/secrets.ts";
import { encryptedValues } from "../../../src/api/store-keys/encrypted-values.ts";
import { openValue, sealValue } from "../../../src/api/task-secrets/sealed-values.ts";
import { encodedTaskInfo, taskInfoOf } from "../../../src/contract/codec/encoded.ts";
import { mapSecrets } from "../../../src/contract/redact-secrets.ts";
import type { TaskInfo } from "../../../src/contract/types.ts";
import { Store } from "../../../src/frameworks/sdk/index.ts";
import { createSecretBox, openStoreKey, storeKeyId } from "../../../src/host/auth/store-key.ts";
import { assertDefined } from "../../../src/kernel/assert.ts";
import { silentLogger } from "../../../src/kernel/ports.ts";
import { FORMAT_VERSION } from "../../../src/state/format.ts";
import { Cluster, customExecutor, taskSpec } from "../state/support/cluster.ts";
import { sendRequest } from "./support/client.ts";
import { startApi } from "./support/fixture.ts";

const [OLD, NEW] = ["the old key of at least 32 characters", "the new key of at least 32 characters"];
const [OLD_ID, NEW_ID] = [storeKeyId(OLD), storeKeyId(NEW)];

/** A leader m1 with one secret under the old key, and a master m2. The test changes both key files. */
async function start(keyFile?: SecretBox) {
  const files = { m1: [OLD], m2: [OLD] as string[] | null };
  const m2 = createServer((request, response) => {
    if (files.m2 === null) request.socket.destroy();
    else response.end(JSON.stringify({ self: "m2", keys: files.m2.map(storeKeyId) }));
  });
  await new Promise<void>((resolve) => m2.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void m2.close());
  const apiAddress = `127.0.0.1:${(m2.address() as AddressInfo).port}`;
  const box = () => createSecretBox(files.m1);
  const secrets: SecretBox = keyFile ?? {
    keyIds: () => box().keyIds(),
    seal: (...args) => box().seal(...args),
    sealDeterministically: (...args) => box().sealDeterministically(...args),
    open: (...args) => box().open(...args),
  };
  const { port, master, clock } = await startApi({}, undefined, { secrets, disk: () => null });
  const members = master.members().map((each) => (each.id === "m2" ? { ...each, apiAddress } : each));
  vi.spyOn(master, "members").mockReturnValue(members);
  const store = new Store({ masters: [`127.0.0.1:${port}`], name: "s" });
  /** @returns the id of the key that encrypted the value */
  async function put(key: string): Promise<string> {
    await store.change({ put: { [key]: { value: "sesame", secret: true } } });
    return keyIdOf(master.state().stores.all.get("/s")?.entries.get(key)?.value ?? "");
  }
  await put("first");
  const call = (method: string, path: string, body: object = {}) =>
    sendRequest(port, {
      method,
      path: `/tepui/v1/${path}`,
      ...(method === "POST" && { body: JSON.stringify(body) }),
    });
  return { files, apiAddress, members, master, clock, store, put, call };
}

test("a new key is used only when every master has it, and then also while a master is down", async () => {
  const { files, master, put, call } = await start();
  files.m1 = [NEW, OLD];
  await call("GET", "store-keys");
  expect(await put("a")).toBe(OLD_ID);
  expect(await call("POST", "store-keys")).toMatchObject({
    status: 409,
    text: expect.stringContaining("m2 has another"),
  });
  files.m2 = [NEW, OLD];
  await call("GET", "store-keys");
  expect(await put("b")).toBe(NEW_ID);
  files.m2 = null;
  master.winLeadership();
  expect(await put("c")).toBe(NEW_ID);
});

test("re-encryption keeps the versions, and a watch resumes after the old key is dropped", async () => {
  const { files, store, call } = await start();
  const before = assertDefined(await store.get("first"), "the entry");
  files.m1 = files.m2 = [NEW, OLD];
  expect(JSON.parse((await call("POST", "store-keys")).text)).toMatchObject({
    reencrypted: 1,
    used: [{ id: NEW_ID, values: 1 }],
  });
  files.m1 = [NEW];
  expect(await store.get("first")).toEqual(before);
  for await (const event of store.watch("", before.version - 1)) {
    expect(JSON.stringify(event)).toContain("sesame");
    break;
  }
});

test("re-encryption waits for the new key if no master has reloaded its file yet", async () => {
  const dir = await mkdtemp(join(tmpdir(), "tepui-store-key-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  const path = join(dir, "store.key");
  await writeFile(path, OLD);
  const keyFile = await openStoreKey(path, silentLogger);
  onTestFinished(keyFile.stop);
  const { call } = await start(keyFile);
  await writeFile(path, `${NEW}\n${OLD}\n`);
  expect(await call("POST", "store-keys")).toMatchObject({
    status: 409,
    text: expect.stringContaining(`Every master needs ${NEW_ID}`),
  });
});

test("a master without a needed key is not added, promoted or made leader", async () => {
  const { files, apiAddress, members, master, call } = await start();
  files.m2 = [NEW];
  const changes = [
    { kind: "add-learner", raftAddress: "m2:5052", apiAddress },
    { kind: "promote" },
    { kind: "transfer" },
  ];
  for (const change of changes) {
    const { text } = await call("POST", "members", { ...change, id: "m2" });
    expect(JSON.parse(text)).toEqual({ refused: "store-key-missing", missing: [OLD_ID] });
  }
  files.m2 = null;
  Object.assign(members[1] ?? {}, { kind: "learner", progress: { match: 5, isResponding: true } });
  expect((await call("POST", "members", { kind: "promote", id: "m2" })).text).toContain("store-keys-unknown");
  expect(master.changes).toEqual([]);
  files.m2 = [NEW, OLD];
  expect((await call("POST", "members", { kind: "promote", id: "m2" })).status).toBe(200);
});

test("a leader with the wrong key is recorded, and hands over to a master with the right one", async () => {
  const { files, master, clock } = await start();
  const transfer = vi.spyOn(master, "transferLeadership");
  files.m1 = [NEW];
  await vi.waitFor(
    () => {
      clock.advance(1_000);
      expect([...master.state().conditions.keys()]).toEqual(["master/store-key-missing/m1"]);
    },
    { interval: 10, timeout: 30_000 },
  );
  expect(transfer).toHaveBeenCalledWith("m2");
});

test("the inline secrets of tasks and executors are re-encrypted", () => {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  const [agentId, id] = [cluster.agent(), cluster.subscribe()];
  const secret = {
    type: "VALUE",
    value: { data: sealValue(Buffer.from("sesame"), id, createSecretBox([OLD])) },
  } as const;
  const command = { environment: { variables: [{ name: "A", type: "SECRET", secret }] } } as const;
  const [plain, custom, executor] = [
    taskSpec("plain", agentId),
    taskSpec("custom", agentId),
    customExecutor("e"),
  ];
  cluster.accept(
    [cluster.offer()],
    [
      { ...plain, wire: encodedTaskInfo({ ...(plain.wire as unknown as TaskInfo), command }) },
      { ...custom, hasCommand: false, executor: { ...executor, wire: { ...executor.wire, command } } },
    ],
  );
  for (const { reencrypt } of [...encryptedValues(cluster.state)])
    cluster.do({
      kind: "reencrypt-secret",
      secret: assertDefined(reencrypt(createSecretBox([NEW, OLD])) ?? undefined, "a value"),
    });

  const framework = assertDefined(cluster.state.frameworks.get(id), "the framework");
  const tasks = [...framework.tasks.values()].map(({ wire, role }) => taskInfoOf(wire, role));
  const values: string[] = [];
  mapSecrets([tasks, [...(framework.executors.get(agentId)?.values() ?? [])]], (each) => {
    values.push(String(each.value && openValue(each.value.data, id, createSecretBox([NEW]))));
    return each;
  });
  expect(values).toEqual(["sesame", "sesame", "sesame"]);
});
