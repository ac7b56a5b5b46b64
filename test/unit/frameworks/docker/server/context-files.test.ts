// The files that `tepui docker context` writes into Docker's configuration directory.
import { mkdtemp, readFile, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import {
  certificateDirectory,
  ownerOfContext,
  removeContext,
  selectContext,
  writeContext,
} from "../../../../../src/cli/commands/docker/context-files.ts";

test("a context has a private key file, and leaves other settings as they are", async () => {
  const config = await mkdtemp(join(tmpdir(), "tepui-docker-config-"));
  onTestFinished(() => rm(config, { recursive: true }));
  const path = join(config, "config.json");
  const settings = async () => JSON.parse(await readFile(path, "utf8"));
  await writeFile(path, '\uFEFF{"auths":{"a":{}}}\r\n');
  const files = { ca: "ca", cert: "cert", key: "key" };
  await writeContext(config, { name: "shop", description: "", host: "tcp://a:1", files });
  await selectContext(config, "shop");
  expect(await settings()).toEqual({ auths: { a: {} }, currentContext: "shop" });
  expect(await ownerOfContext(config, "shop")).toBe("tepui");
  expect((await stat(join(certificateDirectory(config, "shop"), "key.pem"))).mode & 0o777).toBe(0o600);
  await removeContext(config, "shop");
  expect(await settings()).toEqual({ auths: { a: {} } });
  expect(await ownerOfContext(config, "shop")).toBeUndefined();

  await writeFile(path, '{"auths": hunter2');
  await expect(selectContext(config, "shop")).rejects.toThrow(/: it is not a JSON object$/);
  expect(await readFile(path, "utf8")).toBe('{"auths": hunter2');
});
