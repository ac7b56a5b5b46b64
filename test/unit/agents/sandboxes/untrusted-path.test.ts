// A parent container can replace the sandboxes of its nested containers, and a task can replace a host path.

import { randomUUID } from "node:crypto";
import { chmod, mkdir, mkdtemp, readdir, readFile, rename, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";
import { DEFAULT_WORKLOAD_POLICY } from "../../../../src/access/workload-policy.ts";
import { createFetcher } from "../../../../src/agents/fetcher/fetcher.ts";
import { fileSource } from "../../../../src/agents/fetcher/file-source.ts";
import { logToSandbox } from "../../../../src/agents/fetcher/sandbox-files.ts";
import { resolveHostPath } from "../../../../src/agents/policy/host-checks.ts";
import { linkVolumes, openMount } from "../../../../src/agents/runtimes/volumes.ts";
import { createHostSandboxes } from "../../../../src/agents/sandboxes/host-sandboxes.ts";
import {
  nestedSandboxPath,
  sandboxPath,
  standaloneSandboxPath,
} from "../../../../src/agents/sandboxes/layout.ts";
import { withResolvedPath, withSandbox } from "../../../../src/agents/sandboxes/untrusted-path.ts";

const { signal } = new AbortController();
const LEADS_OUT = "out of the parent container's sandbox";

/** The work directory and its directories of sandboxes are an operator's symlinks. */
async function setUp(parentPath = sandboxPath("S", "runs", "containers", randomUUID())) {
  const dir = await mkdtemp(join(tmpdir(), "tepui-paths-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  for (const link of ["work", "work/slaves", "work/containers"])
    await symlink(await mkdtemp(join(dir, "disk")), join(dir, link));
  const sandboxes = createHostSandboxes(join(dir, "work"));
  const [id, outside, input] = [randomUUID(), join(dir, "outside"), join(dir, "input")];
  const path = nestedSandboxPath(parentPath, id);
  const parent = await sandboxes.create(parentPath, null);
  const sandbox = await sandboxes.create(path, null);
  await mkdir(join(outside, id), { recursive: true });
  await writeFile(input, "content");
  const fetcher = createFetcher({ cacheDir: join(dir, "cache"), environment: {} });
  const fetch = () => fetcher.fetch({ sandbox, user: null, uris: [{ value: input }] }, signal);
  const volume = { source: dir, target: "a/volume", readOnly: false, mounted: false, owned: false };
  const steps = [
    () => sandboxes.create(path, null),
    fetch,
    () => linkVolumes(sandbox, [volume], undefined),
    async () => (await openMount({ sandbox, path: "shared" }, undefined, undefined)).close(),
  ];
  return { dir, id, outside, parent, sandbox, fetch, steps, remove: () => sandboxes.remove(path) };
}

async function replaceWithLink(path: string, target: string): Promise<void> {
  await rename(path, `${path}.old`);
  await symlink(target, path);
}

test.each([
  ["a nested sandbox", ".", undefined],
  ["the directory of nested sandboxes", "..", undefined],
  ["that directory in a standalone container", "..", standaloneSandboxPath(randomUUID())],
])("the agent changes nothing behind a symlink that replaces %s", async (_, replaced, parentPath) => {
  const { id, outside, sandbox, steps, remove } = await setUp(parentPath);
  await replaceWithLink(join(sandbox, replaced), join(outside, id, replaced));
  for (const step of steps) await expect(step()).rejects.toThrow(LEADS_OUT);
  await logToSandbox(sandbox, "line");
  await remove();
  expect(await readdir(outside, { recursive: true })).toEqual([id]);
});

test("the agent follows a symlink that stays in the parent's sandbox", async () => {
  const { parent, sandbox, steps, remove } = await setUp();
  await replaceWithLink(dirname(sandbox), "containers.old");
  for (const step of steps) await step();
  expect(await readFile(join(parent, "containers.old/latest/input"), "utf8")).toBe("content");
  expect((await readdir(sandbox)).sort()).toEqual(["a", "input", "shared", "stderr"]);
  await remove();
  expect(await readdir(dirname(sandbox))).toEqual(["latest"]);
});

test("a symlink that appears after the check is not followed", async () => {
  const { dir, id, outside, sandbox } = await setUp();
  await withSandbox(sandbox, async (path) => {
    await replaceWithLink(dirname(sandbox), outside);
    await writeFile(join(path, "file"), "");
  });
  await symlink(outside, join(dir, "link"));
  const opening = withResolvedPath(join(dir, "link/new"), async () => undefined, {
    from: dir,
    creates: true,
  });
  await expect(opening).rejects.toThrow(`${dir}/link/new changed while it was being opened`);
  expect(await readdir(outside, { recursive: true })).toEqual([id]);
});

test("a top-level sandbox is used without being opened", async () => {
  const missing = `/missing/${sandboxPath("S", "F", "E", randomUUID())}`;
  for (const path of [missing, dirname(missing)])
    expect(await withSandbox(path, async (used) => used)).toBe(path);
});

test("the fetcher refuses a nested sandbox to which others can write", async () => {
  const { sandbox, fetch } = await setUp();
  await chmod(sandbox, 0o777);
  await expect(fetch()).rejects.toThrow("Another process changed the sandbox");
});

test("a host path is checked against the policy when it is opened", async () => {
  const { dir, parent } = await setUp();
  const link = join(parent, "link");
  const namespace = { name: "lab", policy: { ...DEFAULT_WORKLOAD_POLICY, hostMounts: [parent] } };
  const policy = { namespace, violation: null, hostPaths: [link], clusterRanges: [] };
  const read = async () => await text((await fileSource(join(link, "input"), null, policy, signal)).content);
  await writeFile(join(parent, "input"), "allowed");
  await symlink(".", link);
  expect(await read()).toBe("allowed");
  await replaceWithLink(link, dir);
  await expect(read()).rejects.toThrow("out of the allowed directories");
  await expect(openMount({ sandbox: link, path: "new" }, undefined, policy)).rejects.toThrow(
    "out of the allowed directories",
  );
});

test("a listed directory may be an operator's symlink, but not one that a task could have created", async () => {
  const { dir, outside } = await setUp();
  const [shared, listed] = [join(dir, "work"), join(dir, "work/listed")];
  await symlink(outside, listed);
  const resolve = (hostMounts: string[], more = {}) => {
    const namespace = { name: "lab", policy: { ...DEFAULT_WORKLOAD_POLICY, hostMounts } };
    return resolveHostPath({ namespace, violation: null, hostPaths: [], clusterRanges: [], ...more }, listed);
  };
  const refusal = "out of the allowed directories";
  await expect(resolve([listed, shared])).rejects.toThrow(refusal);
  await expect(resolve([listed], { hostWriters: { directories: [shared] } })).rejects.toThrow(refusal);
  expect(await resolve([listed, shared, outside])).toBe(outside);
  const withProcesses = { hostWriters: { directories: [], hasUsers: true } };
  expect(await resolve([listed], withProcesses)).toBe(outside);
  await chmod(shared, 0o777);
  expect(await resolve([listed])).toBe(outside);
  await expect(resolve([listed], withProcesses)).rejects.toThrow(refusal);
  await expect(resolve([listed, dir], { boundUser: "kim" })).rejects.toThrow("a user's symlink");
});
