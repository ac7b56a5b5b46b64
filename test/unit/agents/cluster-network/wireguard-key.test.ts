// The agent's WireGuard key file.
import { mkdtemp, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { ensureKey } from "../../../../src/agents/cluster-network/wireguard-key.ts";

test("the key is private, and is replaced only by a later rotation or if it is damaged", async () => {
  const dir = await mkdtemp(join(tmpdir(), "tepui-wireguard-key-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  const publicKey = async (revision: number) => (await ensureKey(dir, revision))?.publicKey;
  const first = await publicKey(0);
  expect((await stat(join(dir, "wireguard.key"))).mode & 0o777).toBe(0o600);
  expect(await publicKey(0)).toBe(first);
  const rotated = await publicKey(7);
  expect([await publicKey(7), await publicKey(0)]).toEqual([rotated, rotated]);
  await writeFile(join(dir, "wireguard.key"), "damaged");
  const keys = [first, rotated, await publicKey(7)];
  expect(new Set(keys.filter((key) => key?.length === 44)).size).toBe(3);
});
