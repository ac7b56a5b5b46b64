// The Disk contract, tested against the real and the simulated implementation.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, describe, expect, it } from "vitest";
import { createNodeDisk } from "../../../../src/host/node/disk.ts";
import type { Disk } from "../../../../src/kernel/ports.ts";
import { seededRandom } from "../../../../src/kernel/random.ts";
import { SimDisk } from "../../../../src/testkit/virtual/sim-disk.ts";
import { VirtualClock } from "../../log/virtual-clock.ts";

interface Subject {
  readonly disk: Disk;
  /** Awaits a promise, advancing the disk's clock if it is simulated. */
  readonly run: <Value>(promise: Promise<Value>) => Promise<Value>;
}

const dirs: string[] = [];

afterEach(async () => {
  for (const dir of dirs.splice(0)) await rm(dir, { recursive: true });
});

async function realDisk(): Promise<Subject> {
  const dir = await mkdtemp(join(tmpdir(), "tepui-disk-"));
  dirs.push(dir);
  return { disk: createNodeDisk(dir), run: (promise) => promise };
}

async function virtualDisk(): Promise<Subject> {
  const clock = new VirtualClock();
  const faults = { latencyMs: { low: 0, high: 3 }, syncLatencyMs: { low: 1, high: 9 } };
  const disk = new SimDisk({ random: seededRandom("conformance"), clock, faults }).mount();
  return { disk, run: (promise) => clock.until(promise) };
}

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const text = (content: Uint8Array | undefined): string | undefined =>
  content === undefined ? undefined : new TextDecoder().decode(content);

describe.each([
  ["real", realDisk],
  ["virtual", virtualDisk],
])("the %s disk", (_name, make) => {
  it("creates a missing file when it is opened", async () => {
    const { disk, run } = await make();
    const file = await run(disk.open("a"));
    expect(await run(file.size())).toBe(0);
    expect(text(await run(disk.read("a")))).toBe("");
    await run(file.close());
  });

  it("keeps a file's content when it is reopened", async () => {
    const { disk, run } = await make();
    const first = await run(disk.open("a"));
    await run(first.write(0, bytes("kept")));
    await run(first.sync());
    await run(first.close());
    const second = await run(disk.open("a"));
    expect(text(await run(second.read(0, 10)))).toBe("kept");
    await run(second.close());
  });

  it("writes and reads at any offset, with zeros in the gap", async () => {
    const { disk, run } = await make();
    const file = await run(disk.open("a"));
    await run(file.write(3, bytes("xyz")));
    await run(file.write(4, bytes("Y")));
    expect([...(await run(file.read(0, 6)))]).toEqual([0, 0, 0, 120, 89, 122]);
    expect(text(await run(file.read(4, 100)))).toBe("Yz");
    expect((await run(file.read(100, 5))).length).toBe(0);
    await run(file.close());
  });

  it("truncates to a smaller or larger size", async () => {
    const { disk, run } = await make();
    const file = await run(disk.open("a"));
    await run(file.write(0, bytes("abcdef")));
    await run(file.truncate(2));
    await run(file.truncate(4));
    expect([...(await run(file.read(0, 9)))]).toEqual([97, 98, 0, 0]);
    await run(file.truncate(0));
    expect(await run(file.size())).toBe(0);
    await run(file.close());
  });

  it("lists only a directory's own entries, and nothing for a missing directory", async () => {
    const { disk, run } = await make();
    await run(disk.makeDirectory("one/two"));
    for (const path of ["top", "one/a", "one/two/b"]) await run((await run(disk.open(path))).close());
    expect([...(await run(disk.list("")))].sort()).toEqual(["one", "top"]);
    expect([...(await run(disk.list("one")))].sort()).toEqual(["a", "two"]);
    expect(await run(disk.list("nowhere"))).toEqual([]);
  });

  it("returns undefined for a missing file", async () => {
    const { disk, run } = await make();
    expect(await run(disk.read("none"))).toBeUndefined();
  });

  it("renames over an existing file", async () => {
    const { disk, run } = await make();
    for (const [path, content] of [
      ["new", "new content"],
      ["old", "old"],
    ] as const) {
      const file = await run(disk.open(path));
      await run(file.write(0, bytes(content)));
      await run(file.close());
    }
    await run(disk.rename("new", "old"));
    await run(disk.syncDirectory(""));
    expect(text(await run(disk.read("old")))).toBe("new content");
    expect(await run(disk.read("new"))).toBeUndefined();
  });

  it("rejects renaming a missing file and opening a file in a missing directory", async () => {
    const { disk, run } = await make();
    await expect(run(disk.rename("none", "other"))).rejects.toMatchObject({ code: "ENOENT" });
    await expect(run(disk.open("nowhere/file"))).rejects.toMatchObject({ code: "ENOENT" });
  });

  it("removes a file, and ignores a missing one", async () => {
    const { disk, run } = await make();
    await run((await run(disk.open("a"))).close());
    await run(disk.remove("a"));
    await run(disk.remove("a"));
    expect(await run(disk.list(""))).toEqual([]);
  });

  it("keeps an open file readable after it is removed", async () => {
    const { disk, run } = await make();
    const file = await run(disk.open("a"));
    await run(file.write(0, bytes("still here")));
    await run(disk.remove("a"));
    expect(text(await run(file.read(0, 100)))).toBe("still here");
    await run(file.close());
  });

  it("does not keep the caller's buffer", async () => {
    const { disk, run } = await make();
    const file = await run(disk.open("a"));
    const buffer = bytes("before");
    await run(file.write(0, buffer));
    buffer.fill(0);
    expect(text(await run(file.read(0, 10)))).toBe("before");
    await run(file.close());
  });

  it("ignores creating a directory that exists", async () => {
    const { disk, run } = await make();
    await run(disk.makeDirectory("one/two"));
    await run(disk.makeDirectory("one/two"));
    expect(await run(disk.list("one"))).toEqual(["two"]);
  });
});

describe("the real disk", () => {
  it("rejects paths outside its directory", async () => {
    const { disk } = await realDisk();
    expect(() => disk.read("../outside")).toThrow("escapes");
  });
});
