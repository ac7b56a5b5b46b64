import { execFileSync } from "node:child_process";
import { mkdir, mkdtemp, open, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, describe, expect, test, vi } from "vitest";
import {
  chainIds,
  indexEntries,
  selectPlatformEntry,
} from "../../../../../src/agents/runtimes/containerd/images/documents.ts";
import { indexTar } from "../../../../../src/agents/runtimes/containerd/images/tar-index.ts";
import { layersOf } from "../../../../../src/agents/runtimes/containerd/spec/image-paths.ts";
import { mergeEnvironment } from "../../../../../src/agents/runtimes/containerd/spec/oci-spec.ts";
import { normalizeReference } from "../../../../../src/contract/container-options/image-reference.ts";

const dir = await mkdtemp(join(tmpdir(), "tepui-images-"));
afterAll(() => rm(dir, { recursive: true }));

test.each([
  ["busybox", "docker.io/library/busybox:latest"],
  ["busybox:1.36", "docker.io/library/busybox:1.36"],
  ["me/app", "docker.io/me/app:latest"],
  ["quay.io/me/app", "quay.io/me/app:latest"],
  ["localhost/app:2", "localhost/app:2"],
  ["reg:5000/app", "reg:5000/app:latest"],
  ["docker.io/busybox", "docker.io/library/busybox:latest"],
  ["app@sha256:abc", "docker.io/library/app@sha256:abc"],
])("normalizeReference(%s)", (short, full) => {
  expect(normalizeReference(short)).toBe(full);
});

const digestOf = (digit: string) => `sha256:${digit.repeat(64)}`;

test("chainIds hashes each layer over the one below", () => {
  const [first, second, third] = chainIds([digestOf("1"), digestOf("2"), digestOf("3")]);
  expect(first).toBe(digestOf("1"));
  expect(second).toMatch(/^sha256:[0-9a-f]{64}$/);
  expect(new Set([first, second, third]).size).toBe(3);
  expect(chainIds([digestOf("1"), digestOf("2")])[1]).toBe(second);
  expect(chainIds([])).toEqual([]);
});

describe("selectPlatformEntry", () => {
  const entry = (digit: string, platform?: object) => ({
    mediaType: "m",
    digest: digestOf(digit),
    size: 1,
    ...(platform === undefined ? {} : { platform }),
  });
  const pick = (...manifests: object[]) =>
    selectPlatformEntry(indexEntries({ manifests }), { os: "linux", architecture: "arm64" }).digest;
  const amd = entry("1", { os: "linux", architecture: "amd64" });
  const arm = entry("2", { os: "linux", architecture: "arm64" });
  test("selects the platform's entry, falls back to an entry without a platform, or throws", () => {
    expect(pick(amd, entry("3"), arm)).toBe(digestOf("2"));
    expect(pick(amd, entry("3"))).toBe(digestOf("3"));
    expect(() => pick(amd)).toThrow("linux/arm64");
  });
  test("rejects invalid digests and descriptors", () => {
    expect(() => pick({ ...arm, digest: "sha256:../../x" })).toThrow("not a sha256 digest");
    expect(() => pick({ ...arm, size: -1 })).toThrow("incomplete");
  });
});

test("mergeEnvironment lets the command override the image, and the image the agent", () => {
  expect(mergeEnvironment(["PATH=/a", "B=1"], { PATH: "/b", C: "x=y" })).toEqual(["PATH=/b", "B=1", "C=x=y"]);
  const environment = { PATH: "/agent", A: "agent", B: "command" };
  expect(mergeEnvironment(["PATH=/image", "B=1"], environment, ["PATH", "A"])).toEqual([
    "PATH=/image",
    "B=command",
    "A=agent",
  ]);
});

test("layersOf lists an overlay's directories, topmost first", () => {
  const options = ["workdir=/w", "upperdir=/u", "lowerdir=/l2:/l1"];
  expect(layersOf([{ type: "overlay", source: "overlay", options }])).toEqual(["/u", "/l2", "/l1"]);
  expect(layersOf([{ type: "bind", source: "/b", options: ["rbind"] }])).toEqual(["/b"]);
});

describe("indexTar", () => {
  const header = (name: string, size: number, type: string): Buffer => {
    const block = Buffer.alloc(512);
    block.write(name, 0, 100, "utf8");
    block.write(`${size.toString(8).padStart(11, "0")}\0`, 124, "latin1");
    block.write("        ", 148, "latin1");
    block.write(type, 156, "latin1");
    block.write("ustar\x0000", 257, "latin1");
    const sum = block.reduce((total, byte) => total + byte, 0);
    block.write(`${sum.toString(8).padStart(6, "0")}\0 `, 148, "latin1");
    return block;
  };
  const member = (name: string, content: string, type = "0"): Buffer => {
    const bytes = Buffer.from(content);
    const padding = Buffer.alloc(Math.ceil(bytes.length / 512) * 512 - bytes.length);
    return Buffer.concat([header(name, bytes.length, type), bytes, padding]);
  };
  const index = async (bytes: Buffer) => {
    const path = join(dir, "archive.tar");
    await writeFile(path, bytes);
    const file = await open(path);
    try {
      return await indexTar(file);
    } finally {
      await file.close();
    }
  };
  const end = Buffer.alloc(1024);

  test("indexes files by name and skips directories and links", async () => {
    const bytes = Buffer.concat([member("d/", "", "5"), member("./a", "hello"), member("l", "", "2"), end]);
    expect(await index(bytes)).toEqual(new Map([["a", { offset: 1024, size: 5 }]]));
  });
  test("supports GNU and PAX long names", async () => {
    const long = `${"x".repeat(150)}/y`;
    const pax = `${`170 path=${long}`.length + 1} path=${long}\n`;
    const paxOnly = await index(Buffer.concat([member("", pax, "x"), member("cut", "22"), end]));
    expect([...paxOnly.keys()]).toEqual([long]);
    const bytes = [
      member("", `${long}\0`, "L"),
      member("cut", "1"),
      member("", pax, "x"),
      member("cut", "22"),
    ];
    expect(
      [...(await index(Buffer.concat([...bytes, end])))].map(([name, { size }]) => [name, size]),
    ).toEqual([[long, 2]]);
  });
  test("takes the size from a PAX header and skips global headers", async () => {
    const data = Buffer.alloc(1024);
    const headers = [member("", "12 size=600\n", "x"), member("", "9 path=g\n", "g"), header("a", 0, "0")];
    const entries = await index(Buffer.concat([...headers, data, member("b", "1"), end]));
    expect(Object.fromEntries(entries)).toEqual({
      a: { offset: 2560, size: 600 },
      b: { offset: 4096, size: 1 },
    });
  });
  test.each(["pax", "gnu", "ustar"])("reads only the headers of a %s archive from tar(1)", async (format) => {
    // ustar can hold a long path only if it can be split into a prefix and a name.
    const long =
      format === "ustar" ? `${"d".repeat(90)}/${"f".repeat(90)}` : `${"d".repeat(200)}/${"ü".repeat(80)}`;
    const files = { [long]: "x".repeat(1_000_001), "index.json": "{}" };
    const [root, path] = [join(dir, format), join(dir, `${format}.tar`)];
    await mkdir(dirname(join(root, long)), { recursive: true });
    for (const [name, text] of Object.entries(files)) await writeFile(join(root, name), text);
    execFileSync("tar", [`--format=${format}`, "-cf", path, "-C", root, "."]);
    const file = await open(path);
    const read = vi.spyOn(file, "read");
    const entries = await indexTar(file).finally(() => file.close());
    const bytes = await readFile(path);
    const contents = [...entries].map(([name, { offset, size }]) => [
      name,
      bytes.toString("utf8", offset, offset + size),
    ]);
    expect(Object.fromEntries(contents)).toEqual(files);
    const results = await Promise.all(read.mock.results.map(({ value }) => value));
    expect(results.reduce((sum, { bytesRead }) => sum + bytesRead, 0)).toBeLessThan(8192);
  });
  test("rejects a malformed or oversized extended header", async () => {
    await expect(index(member("", "path=a", "x"))).rejects.toThrow("PAX header in the archive is malformed");
    await expect(index(member("", "x".repeat(70_000), "L"))).rejects.toThrow("larger than");
  });
  test("rejects a truncated archive and a file that is not a tar archive", async () => {
    await expect(index(member("a", "x".repeat(600)).subarray(0, 1000))).rejects.toThrow("truncated");
    await expect(index(Buffer.alloc(1024, "text"))).rejects.toThrow("not a tar");
  });
});
