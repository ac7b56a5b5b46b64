// How `tepui kubernetes` edits the user's kubeconfig.
import { mkdtemp, readFile, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import {
  kubeconfigPath,
  mergeKubeconfig,
  parseKubeconfig,
  removeContext,
} from "../../../../../src/cli/commands/kubernetes/kubeconfig-file.ts";

const directory = await mkdtemp(join(tmpdir(), "tepui-kubeconfig-"));
afterAll(() => rm(directory, { recursive: true }));

function configOf(name: string) {
  return {
    clusters: [{ name }],
    users: [{ name: `kim@${name}` }],
    contexts: [{ name }],
    "current-context": name,
  };
}

it("adds, replaces and removes a context, and keeps the others", async () => {
  const path = join(directory, ".kube", "config");
  const read = async () => parseKubeconfig(await readFile(path, "utf8"));
  for (const name of ["no", "tepui-dev", "tepui-dev"]) await mergeKubeconfig(path, configOf(name));
  expect(await read()).toMatchObject({
    contexts: [{ name: "no" }, { name: "tepui-dev" }],
    "current-context": "tepui-dev",
  });
  expect((await stat(path)).mode & 0o777).toBe(0o600);
  expect([await removeContext(path, "tepui-dev"), await removeContext(path, "tepui-dev")]).toEqual([
    true,
    false,
  ]);
  expect(await read()).toEqual({ ...configOf("no"), "current-context": "" });
});

it("uses the first existing file of KUBECONFIG, and does not overwrite another kind of file", async () => {
  const path = join(directory, "notes");
  await writeFile(path, "some text");
  expect(kubeconfigPath({ KUBECONFIG: `${path}-missing:${path}:${path}-last` })).toBe(path);
  await expect(mergeKubeconfig(path, configOf("tepui-dev"))).rejects.toThrow("it is not a kubeconfig");
  expect(await readFile(path, "utf8")).toBe("some text");
});
