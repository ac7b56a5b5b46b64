import { Readable } from "node:stream";
import { expect, test } from "vitest";
import { tarEntries } from "../../../../../src/contract/images/tar-reader.ts";
import { replaceImages, upToTarget } from "../../../../../src/frameworks/docker/build/base-images.ts";
import type { Builder } from "../../../../../src/frameworks/docker/build/builder.ts";
import { cacheKeyOf } from "../../../../../src/frameworks/docker/build/cache.ts";
import { readDockerfile, summarizeContext } from "../../../../../src/frameworks/docker/build/context.ts";
import { formatDockerfile, parseDockerfile } from "../../../../../src/frameworks/docker/build/dockerfile.ts";
import {
  DOCKERFILE_BYTES_MAX,
  EXPANDED_CHARACTERS_MAX,
} from "../../../../../src/frameworks/docker/build/limits.ts";
import { parseBuildOptions } from "../../../../../src/frameworks/docker/build/options.ts";
import { archiveOf } from "../../../../../src/frameworks/docker/build/tar.ts";
import { expandWords } from "../../../../../src/frameworks/docker/build/words.ts";

/** Marks the images with angle brackets. `%` stands for `$`. */
function marked(text: string, args: Record<string, string> = {}, target?: string): string {
  const dockerfile = upToTarget(parseDockerfile(text.replaceAll("%", "$")), target);
  const replaced = replaceImages(dockerfile, new Map(Object.entries(args)), (image) => `<${image}>`);
  return formatDockerfile(replaced).split("\n").slice(1, -1).join("|");
}

function options(query: string) {
  return parseBuildOptions(new URLSearchParams(query));
}

function builderWith(files: Record<string, string>): Builder {
  const read = () => tarEntries(Readable.from([archiveOf(files)]));
  return { read, stat: async () => ({ linkTarget: "" }) } as unknown as Builder;
}

test("finds images in FROM, COPY and RUN, and leaves stages and scratch", () => {
  const text = `FROM --platform=linux a:1 as One\nFROM ONE\nFROM scratch\nCOPY --from=0 x y
    COPY --chown=1 --from=b/c x --from=d\nRUN --mount=type=bind,from=e,target=/e echo --from=f\nCOPY --from=One x y`;
  expect(marked(text).split("|")).toEqual([
    ...["FROM --platform=linux <a:1> AS one", "FROM one", "FROM scratch", "COPY --from=0 x y"],
    ...["COPY --chown=1 --from=<b/c> x --from=d", "RUN --mount=type=bind,from=<e>,target=/e echo --from=f"],
    "COPY --from=one x y",
  ]);
});

test("FROM sees only the arguments before the first stage, which build arguments override", () => {
  const text = `ARG A=1 B="x"\nARG C=%B:%{A}\nFROM %C\nARG A=3\nFROM %{D:-%{B}}:%A%{E:+e}`;
  expect(marked(text).match(/<.*?>/g)).toEqual(["<x:1>", "<x:1>"]);
  expect(marked(text, { A: "2", D: "undeclared" }).match(/<.*?>/g)).toEqual(["<x:2>", "<x:2>"]);
});

test("accepts a byte order mark, CRLF, lower case, continuations and another escape character", () => {
  const text = "\uFEFF# note\r\n  from \\  \r\n# comment\r\n\r\n a\r\nrun b \\\r\n";
  expect(marked(text)).toBe("FROM <a>|RUN b");
  expect(marked("# escape=`\nFROM `\na\nRUN c:\\\nUSER b")).toBe("FROM <a>|RUN c:\\|USER b");
});

test("a here-document is not searched for instructions", () => {
  const text = "FROM a\nRUN cat <<-'END'\nFROM b\n\n# kept\n\tEND\nRUN echo ' <<X' $((1<<Y))";
  expect(marked(text)).toBe(text.replace("FROM a", "FROM <a>").replaceAll("\n", "|"));
});

test("the stages after the target are dropped", () => {
  expect(marked("FROM a AS x\nRUN b\nFROM c", {}, "X")).toBe("FROM <a> AS x|RUN b");
});

test.each([
  ["FROM a\n\nFOO b", "line 3: unknown instruction: FOO"],
  ["RUN a\nFROM b", "line 1: no build stage"],
  ["FROM %X", "base name ($X) should not be blank"],
  ["FROM a b", "either one or three arguments"],
  ["FROM a\nRUN <<X\nb", "unterminated heredoc"],
  ["FROM %{X:?required}", "X: required"],
  ["# FROM a", "no FROM"],
])("refuses %j", (text, message) => {
  expect(() => marked(text)).toThrow(
    expect.objectContaining({ status: 400, message: expect.stringContaining(message) }),
  );
});

test("quotes and escapes group words and stop expansion", () => {
  const words = expandWords(String.raw`a="$A \"\n" '$A' \$A b\ c $B`, new Map([["A", "1"]]));
  expect(words).toEqual(['a=1 "\\n', "$A", "$A", "b c", ""]);
});

test("limits the size of a Dockerfile and of an expanded value", async () => {
  const expand = (length: number) => expandWords("$A", new Map([["A", "a".repeat(length)]]));
  expect(expand(EXPANDED_CHARACTERS_MAX)[0]).toHaveLength(EXPANDED_CHARACTERS_MAX);
  expect(() => expand(EXPANDED_CHARACTERS_MAX + 1)).toThrow("EXPANDED_CHARACTERS_MAX");
  const read = (bytes: number) => readDockerfile(builderWith({ Dockerfile: "#".repeat(bytes) }), undefined);
  expect(await read(DOCKERFILE_BYTES_MAX)).toHaveLength(DOCKERFILE_BYTES_MAX);
  await expect(read(DOCKERFILE_BYTES_MAX + 1)).rejects.toThrow("DOCKERFILE_BYTES_MAX");
});

test("a context's digest depends on names and contents, and not on their order", async () => {
  const digest = async (files: Record<string, string>) => (await summarizeContext(builderWith(files))).digest;
  const base = await digest({ "c/a": "1", "c/b": "2" });
  expect(await digest({ "c/b": "2", "c/a": "1" })).toBe(base);
  expect(await digest({ "c/a": "2", "c/b": "1" })).not.toBe(base);
});

test("an archive that breaks off within a file is an error", async () => {
  async function* truncated() {
    yield archiveOf({ a: "a".repeat(4096) }).subarray(0, 1024);
    await new Promise(setImmediate);
    throw new Error("connection lost");
  }
  const builder = { read: () => tarEntries(Readable.from(truncated())) } as unknown as Builder;
  await expect(summarizeContext(builder)).rejects.toThrow("connection lost");
});

test("the cache key covers arguments and labels but not tags, and downloads are not cached", () => {
  const key = (query: string, text = "FROM a") => cacheKeyOf(parseDockerfile(text), "0", options(query));
  expect(key('t=b&buildargs={"A":"1","B":2,"C":null}')).toBe(key('buildargs={"B":"2","A":"1"}'));
  expect(
    new Set([key(""), key('buildargs={"A":"1"}'), key('labels={"A":"1"}'), key("", "FROM b")]).size,
  ).toBe(4);
  expect(key("", "FROM a\nADD https://example.com/a /a")).toBeUndefined();
  expect(key("", "FROM a\nADD --chown=$U a $HOME")).toBeDefined();
});

test("unused options in Go's form have no effect, and others are passed on, refused or warned about", () => {
  const unused = "cachefrom=%5B%5D&ulimits=null&memory=0&networkmode=&rm=1&version=1&target=&buildid=";
  expect(options(unused)).toEqual(options(""));
  expect(options("memory=9&extrahosts=a:1").hostConfig).toEqual({ Memory: 9, ExtraHosts: ["a:1"] });
  expect(options('cachefrom=["a"]&rm=False&color=1').warnings.join()).toMatch(/cachefrom.*rm=false.*color/);
  for (const name of ["remote", "outputs", "securityopt", "version", "labels", "buildargs", "memory"])
    expect(() => options(`${name}=x`)).toThrow(name);
  expect(() => options("dockerfile=a/../../b")).toThrow("within the build context");
});
