// The fetcher against a local web server: the resulting sandbox contents and the error messages.
import { once } from "node:events";
import {
  chmod,
  lstat,
  mkdir,
  mkdtemp,
  readdir,
  readFile,
  readlink,
  rm,
  symlink,
  writeFile,
} from "node:fs/promises";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { DEFAULT_WORKLOAD_POLICY, type WorkloadPolicy } from "../../../../src/access/workload-policy.ts";
import { createFetcher, type FetcherOptions } from "../../../../src/agents/fetcher/fetcher.ts";
import type { CommandInfoURI } from "../../../../src/contract/types.ts";
import { type Entry, tarOf, zipOf } from "./archives.ts";

type ServerReply = Buffer | string | ((request: IncomingMessage, response: ServerResponse) => void);

let dir: string;
let sandbox: string;
let server: Server;
let base: string;
/** The server's responses by path, without the query. */
let replies: Record<string, ServerReply>;
let requests: IncomingMessage[];

beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), "tepui-fetcher-"));
  // Other users read files from this directory.
  await chmod(dir, 0o755);
  sandbox = join(dir, "sandbox");
  await mkdir(sandbox);
  replies = {};
  requests = [];
  server = createServer((request, response) => {
    requests.push(request);
    const reply = replies[new URL(request.url ?? "", base).pathname];
    if (typeof reply === "function") reply(request, response);
    else response.writeHead(reply === undefined ? 404 : 200).end(reply);
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  base = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
});

afterEach(async () => {
  server.closeAllConnections();
  server.close();
  await rm(dir, { recursive: true });
});

function fetcher(options: Partial<FetcherOptions> = {}) {
  return createFetcher({ cacheDir: join(dir, "cache"), environment: {}, ...options });
}

async function fetchAll(
  uris: readonly (string | CommandInfoURI)[],
  options: Partial<FetcherOptions> = {},
  user: string | null = null,
): Promise<void> {
  const messages = uris.map((uri) => (typeof uri === "string" ? { value: uri } : uri));
  await fetcher(options).fetch({ sandbox, user, uris: messages }, new AbortController().signal);
}

const readText = (name: string) => readFile(join(sandbox, name), "utf8");
const modeOf = async (name: string) => (await lstat(join(sandbox, name))).mode & 0o7777;

async function failure(uri: string | CommandInfoURI, options: Partial<FetcherOptions> = {}): Promise<string> {
  const error: unknown = await fetchAll([uri], options).catch((reason: unknown) => reason);
  expect(error).toBeInstanceOf(Error);
  // A failed fetch leaves only the log.
  expect(await readdir(sandbox)).toEqual(["stderr"]);
  const { message } = error as Error;
  expect(await readText("stderr")).toContain(message);
  return message;
}

describe("sources", () => {
  test("follows redirects and sends credentials only to their own server", async () => {
    const other = base.replace("127.0.0.1", "localhost");
    replies = {
      "/a": (_, response) => response.writeHead(302, { location: "b" }).end(),
      "/b": (_, response) => response.writeHead(307, { location: `${other}/c` }).end(),
      "/c": "found",
    };
    await fetchAll([` ${base.replace("//", "//me:pass%20word@")}/a\n`]);
    expect(await readText("a")).toBe("found");
    const basic = `Basic ${Buffer.from("me:pass word").toString("base64")}`;
    expect(requests.map(({ headers }) => headers.authorization)).toEqual([basic, basic, undefined]);
  });

  test("does not decode the response body", async () => {
    const packed = gzipSync("text");
    replies = { "/a": (_, response) => response.writeHead(200, { "content-encoding": "gzip" }).end(packed) };
    await fetchAll([`${base}/a`]);
    expect(await readFile(join(sandbox, "a"))).toEqual(packed);
  });

  test("uses the proxy from the environment", async () => {
    replies = { "/a": "by proxy" };
    await fetchAll(["http://elsewhere.invalid/a"], { environment: { http_proxy: base } });
    expect(await readText("a")).toBe("by proxy");
  });

  test("reads a local path in each of its forms", async () => {
    for (const name of ["a", "b", "c d%20?"]) await writeFile(join(dir, name), name);
    await fetchAll([`${dir}/a`, `file://${dir}/b`, `file://localhost${dir}/c d%20?`]);
    for (const name of ["a", "b", "c d%20?"]) expect(await readText(name)).toBe(name);
  });

  test.each([
    ["/none", "Error downloading resource, received HTTP return code 404"],
    ["/loop", "redirected more than 50 times"],
    ["/to-file", 'redirected to the unsupported scheme "file"'],
    ["/short", "aborted"],
    ["/silent", "no data received for 0.2 s"],
    ["/stuck", "no data received for 0.2 s"],
    ["/", "the URI has no file name"],
  ])("%s fails: %s", async (path, expected) => {
    replies = {
      "/loop": (_, response) => response.writeHead(301, { location: "/loop" }).end(),
      "/to-file": (_, response) => response.writeHead(302, { location: "file:///etc/passwd" }).end(),
      "/short": (_, response) => {
        response.writeHead(200, { "content-length": 100 }).write("begin", () => response.destroy());
      },
      "/silent": () => undefined,
      "/stuck": (_, response) => void response.writeHead(200).write("begin"),
    };
    const message = await failure(`${base}${path}`, expected.startsWith("no data") ? { stallMs: 200 } : {});
    expect(message).toContain(`Failed to fetch '${base}${path}': `);
    expect(message).toContain(expected);
  });

  test.each([
    ["hdfs://name/a", 'the scheme "hdfs" is not supported'],
    ["a/b", "must be absolute"],
    ["http://:x/a", "not a valid URL"],
    ["/dev/zero", "not a regular file"],
    ["/nowhere/at/all", "ENOENT"],
  ])("%s fails: %s", async (uri, expected) => {
    expect(await failure(uri)).toContain(expected);
  });

  test("redacts a URL's secrets from messages", async () => {
    const uri = `${base.replace("//", "//me:hidden1@")}/none?key=hidden2`;
    expect(await failure(uri)).toContain(`'${base}/none?…'`);
    replies = { "/a": "a" };
    await fetchAll([{ value: `${uri.replace("none", "a")}`, output_file: "a" }]);
    replies = { [`/${"x".repeat(300)}`]: "a" };
    await failure(uri.replace("none", "x".repeat(300)));
    await failure("http://me:hid/den@files/a?b=/c&key=hidden");
    expect(await readText("stderr")).not.toMatch(/hid/);
  });
});

describe("output files", () => {
  test("honors executable and output_file", async () => {
    replies = { "/run.zip": "#!/bin/sh" };
    const value = `${base}/run.zip`;
    await fetchAll([
      { value, executable: true, output_file: "bin/tools/run.zip" },
      { value, extract: false },
    ]);
    expect(await modeOf("bin/tools/run.zip")).toBe(0o755);
    expect(await modeOf("run.zip")).toBe(0o644);
  });

  const entries: readonly Entry[] = [
    { path: "d", type: "Directory" },
    { path: "d/run", text: "run", mode: 0o4777 },
    { path: "d/link", type: "SymbolicLink", target: "../top" },
    { path: "top", text: "top" },
    { path: "ünï", text: "top" },
  ];
  const archives: readonly (readonly [string, () => Buffer])[] = [
    ["tar", () => tarOf(entries)],
    ["tar.gz", () => gzipSync(tarOf(entries))],
    ["tgz", () => gzipSync(tarOf(entries))],
    ["zip", () => zipOf(entries)],
  ];

  test.each(archives)("extracts %s beside the archive", async (extension, archive) => {
    replies = { [`/a.${extension}`]: archive() };
    await fetchAll([`${base}/a.${extension}`]);
    expect((await readdir(sandbox)).sort()).toEqual([`a.${extension}`, "d", "stderr", "top", "ünï"]);
    expect(await readText("d/run")).toBe("run");
    expect(await modeOf("d/run")).toBe(0o755);
    expect(await readlink(join(sandbox, "d/link"))).toBe("../top");
    expect(await readText("d/link")).toBe("top");
  });

  test("decompresses a .gz to a single file", async () => {
    replies = { "/notes.txt.gz": gzipSync("notes") };
    await fetchAll([`${base}/notes.txt.gz`]);
    expect(await readText("notes.txt")).toBe("notes");
  });

  test("fails on a corrupt archive", async () => {
    const whole = gzipSync(tarOf([{ path: "a", text: "a".repeat(100_000) }]));
    replies = {
      "/a.tgz": whole.subarray(0, whole.length / 2),
      "/b.tar": "no archive",
      "/c.zip": "PK\x03\x04",
    };
    expect(await failure(`${base}/a.tgz`)).toContain("unexpected end of file");
    expect(await failure(`${base}/b.tar`)).toContain("archive");
    await failure(`${base}/c.zip`);
  });
});

describe("sandbox confinement", () => {
  const malicious: readonly (readonly [string, readonly Entry[]])[] = [
    ["../out", [{ path: "../out", text: "x" }]],
    ["a/../../out", [{ path: "a/../../out", text: "x" }]],
    ["/out", [{ path: "/out", text: "x" }]],
    ["link", [{ path: "link", type: "SymbolicLink", target: "/etc" }]],
    ["d/link", [{ path: "d/link", type: "SymbolicLink", target: "../../out" }]],
    [
      "up",
      [
        { path: "here", type: "SymbolicLink", target: "." },
        { path: "up", type: "SymbolicLink", target: "here/.." },
      ],
    ],
    [
      "through/file",
      [
        { path: "d", type: "Directory" },
        { path: "through", type: "SymbolicLink", target: "d" },
        { path: "through/file", text: "x" },
      ],
    ],
  ];

  test.each(malicious)("rejects an archive with %s and names the entry", async (name, entries) => {
    const before = await readdir(dir);
    replies = { "/a.tar": tarOf([{ path: "good", text: "good" }, ...entries]), "/a.zip": zipOf(entries) };
    expect(await failure(`${base}/a.tar`)).toContain(name);
    expect(await failure(`${base}/a.zip`)).toContain(name);
    expect((await readdir(dir)).filter((each) => !before.includes(each) && each !== "cache")).toEqual([]);
  });

  test("rejects devices and hard links that lead outside", async () => {
    replies = {
      "/a.tar": tarOf([{ path: "hard", type: "Link", target: "../../../etc/passwd" }]),
      "/b.tar": tarOf([{ path: "null", type: "CharacterDevice" }]),
    };
    expect(await failure(`${base}/a.tar`)).toContain("etc/passwd");
    expect(await failure(`${base}/b.tar`)).toContain('"null"');
  });

  test.each(["../out", "/out", "a/../../out", ".."])("output_file %s", async (output) => {
    replies = { "/a": "a" };
    expect(await failure({ value: `${base}/a`, output_file: output })).toContain(`"${output}" leads out`);
  });
});

describe("limits", () => {
  test("enforces the per-task size limit, also on extracted files", async () => {
    replies = {
      "/a": "a".repeat(20_000),
      "/a.tgz": gzipSync(tarOf([{ path: "a", text: "a".repeat(20_000) }])),
    };
    expect(await failure(`${base}/a`, { bytesMax: 10_000 })).toContain("exceed the limit of 10000 bytes");
    expect(await failure(`${base}/a.tgz`, { bytesMax: 10_000 })).toContain("exceed the limit of 10000 bytes");
  });

  test("does not fill the disk", async () => {
    replies = { "/a": "a" };
    expect(await failure(`${base}/a`, { freeBytes: async () => 1_000_000 })).toContain("no space left");
  });
});

describe("the cache", () => {
  const cached = (path: string) => ({ value: `${base}${path}`, cache: true });

  async function sandboxes(count: number): Promise<readonly string[]> {
    const paths = Array.from({ length: count }, (_, index) => join(dir, `sandbox-${index}`));
    await Promise.all(paths.map((path) => mkdir(path)));
    return paths;
  }

  test("downloads once for concurrent and later tasks, and does not copy an extracted archive", async () => {
    replies = { "/a.tar": tarOf([{ path: "a", text: "a" }]), "/b": "b" };
    const shared = fetcher();
    const uris = [cached("/a.tar"), cached("/b")];
    const paths = await sandboxes(5);
    const signal = new AbortController().signal;
    const fetchInto = (path: string) => shared.fetch({ sandbox: path, user: null, uris }, signal);
    await Promise.all(paths.slice(1).map(fetchInto));
    await fetchInto(paths[0] ?? "");
    for (const path of paths) expect((await readdir(path)).sort()).toEqual(["a", "b", "stderr"]);
    expect(requests.map(({ url }) => url)).toEqual(["/a.tar", "/b"]);
  });

  test("evicts the least recently used entry when full", async () => {
    replies = { "/a": "a".repeat(600), "/b": "b".repeat(600) };
    const shared = fetcher({ cacheBytesMax: 1_000 });
    const signal = new AbortController().signal;
    for (const path of ["/a", "/b", "/b", "/a"]) {
      await shared.fetch({ sandbox, user: null, uris: [cached(path)] }, signal);
    }
    expect(requests.map(({ url }) => url)).toEqual(["/a", "/b", "/a"]);
    expect(await readdir(join(dir, "cache"))).toHaveLength(1);
  });

  test("never exceeds its size limit, and downloads a file that does not fit for each task", async () => {
    const large = "l".repeat(1_200);
    const unannounced = (_: IncomingMessage, response: ServerResponse) => {
      response.write(large.slice(600));
      response.end(large.slice(600));
    };
    replies = { "/small": "s".repeat(600), "/large": large, "/unannounced": unannounced };
    const shared = fetcher({ cacheBytesMax: 1_000 });
    const signal = new AbortController().signal;
    const uris = [cached("/small"), cached("/large"), cached("/small")];
    await shared.fetch({ sandbox, user: null, uris }, signal);
    expect(requests.map(({ url }) => url)).toEqual(["/small", "/large", "/large"]);
    const paths = await sandboxes(2);
    const fetchInto = (path: string) =>
      shared.fetch({ sandbox: path, user: null, uris: [cached("/unannounced")] }, signal);
    await Promise.all(paths.map(fetchInto));
    for (const path of paths) expect(await readFile(join(path, "unannounced"), "utf8")).toBe(large);
    const remaining = await readdir(join(dir, "cache"));
    const sizes = await Promise.all(
      remaining.map(async (name) => (await lstat(join(dir, "cache", name))).size),
    );
    expect(sizes.reduce((sum, size) => sum + size, 0)).toBeLessThanOrEqual(1_000);
  });

  test("aborts a shared download only when its last waiter is killed", async () => {
    const started: ServerResponse[] = [];
    const nextResponse = () =>
      new Promise<ServerResponse>((resolve) => server.once("request", (_, each) => resolve(each)));
    replies = { "/a": (_, response) => void (started.push(response) && response.writeHead(200).write("a")) };
    const shared = fetcher();
    const [one = "", two = ""] = await sandboxes(2);
    const stops = [new AbortController(), new AbortController()] as const;
    const first = shared.fetch({ sandbox: one, user: null, uris: [cached("/a")] }, stops[0].signal);
    const response = nextResponse();
    const second = shared.fetch({ sandbox: two, user: null, uris: [cached("/a")] }, stops[1].signal);
    await response;
    // Wait until the second fetch has joined the first one's download.
    await new Promise((resolve) => setTimeout(resolve, 300));
    stops[0].abort();
    await expect(first).rejects.toThrow("aborted");
    (await response).end("b");
    await second;
    expect(await readFile(join(two, "a"), "utf8")).toBe("ab");
    expect(started).toHaveLength(1);
  });
});

describe("in a namespace", () => {
  function fetchUnder(changes: Partial<WorkloadPolicy>, value: string): Promise<void> {
    const namespace = { name: "shop", policy: { ...DEFAULT_WORKLOAD_POLICY, ...changes } };
    const policy = { namespace, violation: null, hostPaths: [], clusterRanges: [] };
    return fetcher().fetch({ sandbox, user: null, uris: [{ value }], policy }, new AbortController().signal);
  }

  test.each(["127.0.0.1", "localhost", "[::ffff:127.0.0.1]", "2130706433"])(
    "a download from %s needs the rule host-network",
    async (host) => {
      replies["/a"] = "text";
      await expect(fetchUnder({}, `${base.replace("127.0.0.1", host)}/a`)).rejects.toThrow(
        "(rule host-network)",
      );
      expect(requests).toEqual([]);
      await fetchUnder({ hostNetwork: true }, `${base}/a`);
      expect(await readText("a")).toBe("text");
    },
  );

  test("a symlink must stay within the allowed directories", async () => {
    await mkdir(join(dir, "allowed"));
    await writeFile(join(dir, "outside"), "text");
    await symlink("../outside", join(dir, "allowed/a"));
    const path = join(dir, "allowed/a");
    await expect(fetchUnder({ hostMounts: [join(dir, "allowed")] }, path)).rejects.toThrow(
      "(rule host-mounts)",
    );
    await fetchUnder({ hostMounts: [dir] }, path);
    expect(await readText("a")).toBe("text");
  });
});
