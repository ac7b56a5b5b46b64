// Local directories that the mount table lists as shares. test/system/agents/shares.test.ts has one that really hangs.
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { afterAll, expect, onTestFinished, test, vi } from "vitest";
import { DEFAULT_WORKLOAD_POLICY } from "../../../src/access/workload-policy.ts";
import { fileSource } from "../../../src/agents/fetcher/file-source.ts";
import { assertHostPaths } from "../../../src/agents/policy/host-checks.ts";
import { Handles, openRunningTree } from "../../../src/agents/runtimes/containerd/layers/open-tree.ts";
import { findShare } from "../../../src/agents/shares/find-share.ts";
import { HostShares } from "../../../src/agents/shares/host-shares.ts";
import { launchPaths } from "../../../src/agents/shares/launch-paths.ts";
import { shareProblem } from "../../../src/agents/shares/probes.ts";

const root = realpathSync(mkdtempSync(join(tmpdir(), "tepui-shares-")));
const MOUNTS = {
  a: "nfs4",
  b: "fuse.sshfs",
  home: "autofs",
  "home/kim": "nfs",
  local: "ext4",
  "rbd/image": "ext4",
};
for (const name of Object.keys(MOUNTS)) mkdirSync(join(root, name), { recursive: true });
symlinkSync("../home", join(root, "local/homes"));
symlinkSync("loop", join(root, "loop"));
symlinkSync("local", join(root, "alias"));
afterAll(() => rmSync(root, { recursive: true }));

vi.mock("node:fs/promises", async (original) => ({
  ...(await original<object>()),
  readFile: async () =>
    Object.entries(MOUNTS)
      .map(
        ([name, type], id) =>
          `${id} 1 0:${id} / ${root}/${name} rw shared:1 - ${type} ${type === "ext4" ? `/dev/rbd${id}` : "server"} rw\n`,
      )
      .join(""),
}));
vi.mock("../../../src/agents/runtimes/proc.ts", async (original) => ({
  ...(await original<object>()),
  belongsToContainer: async () => true,
}));
vi.mock("../../../src/agents/shares/limits.ts", async (original) => ({
  ...(await original<object>()),
  SHARE_RESPONSE_MS: 20,
  SHARE_RECHECK_MS: 20,
}));

const never = () => new AbortController().signal;

/** Probes hang until the test ends. */
function hang(program = "stat"): void {
  writeFileSync(join(root, program), '#!/bin/sh\nwhile [ -e "$0" ]; do sleep 0.05; done', { mode: 0o755 });
  vi.stubEnv("PATH", `${root}:${process.env.PATH}`);
  onTestFinished(async () => {
    rmSync(join(root, program));
    await vi.waitUntil(() => shareProblem() === undefined, 10_000);
  });
}

test.for([
  ["a/missing/file", "nfs4"],
  ["local/homes/kim/bin", "nfs"],
  ["local/homes/lee", "autofs"],
  ["local/homes/../local", "autofs"],
  ["local/../b", "fuse.sshfs"],
  ["alias", undefined],
  ["ab", undefined],
  ["loop", undefined],
])("the path %s enters the share %s", async ([path, type]) => {
  expect((await findShare(`${root}/${path}`))?.share.type).toBe(type);
});

test("a launch with a Ceph volume depends on a read of its device, and one with a local volume does not", async () => {
  hang("dd");
  const pathsOf = (dir: string) =>
    launchPaths({
      argv: [],
      environment: {},
      volumes: [{ source: `${root}/${dir}/data`, named: {} }],
    } as never);
  await expect(new HostShares().assertResponsive(pathsOf("rbd/image"))).rejects.toThrow("does not respond");
  expect(pathsOf("local")).toEqual([]);
});

test("one share gets a quarter of the threads, and all shares get half", async () => {
  vi.stubEnv("UV_THREADPOOL_SIZE", "4");
  const shares = new HostShares();
  vi.spyOn(shares, "untilResponsive").mockResolvedValue();
  const granted: string[] = [];
  const acquire = async (name: string, signal = never()) => {
    const release = await shares.acquire([join(root, name)], signal);
    granted.push(name);
    return release;
  };
  const first = await acquire("a/1");
  const killed = new AbortController();
  const [canceled, second] = [acquire("a/2", killed.signal), acquire("a/3")];
  const other = await acquire("b");
  const third = acquire("home");
  await findShare(`${root}/local/../local/../local/homes`);
  expect(granted).toEqual(["a/1", "b"]);
  killed.abort(new Error("killed"));
  await expect(canceled).rejects.toThrow("killed");
  other();
  (await third)();
  first();
  (await second)();
  expect(granted).toEqual(["a/1", "b", "home", "a/3"]);
});

test("the fetcher reads a file on a share", async () => {
  writeFileSync(join(root, "b/file"), "data");
  expect(await text((await fileSource(join(root, "b/file"), null, undefined, never())).content)).toBe("data");
});

test("a share that hangs after its probe is reported too", async () => {
  const release = await new HostShares().acquire([join(root, "b")], never());
  hang();
  await expect
    .poll(shareProblem, { timeout: 10_000 })
    .toBe(`the file system at ${root}/b (fuse.sshfs) does not respond`);
  release();
});

test("a listed directory that hangs does not affect the policy's other directories", async () => {
  hang();
  const hostMounts = [join(root, "a/team"), join(root, "alias")];
  const namespace = { name: "lab", policy: { ...DEFAULT_WORKLOAD_POLICY, hostMounts } };
  const hostWriters = { directories: [join(root, "home")], hasUsers: false };
  const policy = { namespace, hostWriters, violation: null, hostPaths: [], clusterRanges: [] };
  await assertHostPaths(policy, [join(root, "alias/data")]);
  await expect(assertHostPaths(policy, [root])).rejects.toThrow("rule host-mounts");
  await expect.poll(shareProblem, { timeout: 10_000 }).toContain(`${root}/a`);
});

test("a copy from a container names the share that hangs, and reaches its other files", async () => {
  hang();
  const handles = new Handles();
  onTestFinished(() => handles.close());
  const tree = await openRunningTree(handles, "container", process.pid, undefined);
  await expect(tree?.realPath(join(root, "a/missing"))).rejects.toMatchObject({
    status: 409,
    message: `the file system at ${root}/a (nfs4) does not respond`,
  });
  expect(await tree?.realPath(join(root, "alias"))).toBe(join(root, "local"));
});
