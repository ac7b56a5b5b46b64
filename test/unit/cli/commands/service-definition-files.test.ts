// Parsing of service definition files.

import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { parseBody } from "../../../../src/frameworks/shared/definitions/parse-body.ts";
import { readDefinitions } from "../../../../src/host/definitions/definition-files.ts";

let dir: string;
beforeAll(async () => {
  dir = await mkdtemp(join(tmpdir(), "tepui-service-files-"));
});
afterAll(() => rm(dir, { recursive: true }));

async function itemsIn(name: string, text: string | Buffer) {
  const file = join(dir, name);
  await writeFile(file, text);
  return (await readDefinitions([file])).map(({ body, kind }) => ({ kind, ...body }));
}

const app = { kind: "app", id: "a", cmd: "x" };

test.each([
  ["json with comments", "a.json", `// mine\n{ id: 'a', "cmd": "x", }`, [app]],
  ["CR line ends", "a.yaml", "# mine\rid: a\rcmd: x\r", [app]],
  ["JSON with a comment and CR line ends", "a.json", '// mine\r{"id": "a",\r"cmd": "x"}', [app]],
  ["a byte order mark and CRLF", "a.yaml", "\ufeffid: a\r\ncmd: |-\r\n  x\r\n", [app]],
  ["JSON with a byte order mark and CRLF", "bom", '\ufeff{"id": "a",\r\n"cmd": "x"}\r\n', [app]],
  ["a fence in a value", "a.yaml", "id: a\ncmd: |\n  ```\n  x\n  ```\n", [{ ...app, cmd: "```\nx\n```\n" }]],
  ["yaml", "a.yaml", "id: a\ncmd: x\n", [app]],
  [
    "several documents",
    "b.yml",
    "id: a\ncmd: x\n---\nid: p\ncontainers: []\n---\n",
    [app, { kind: "pod", id: "p", containers: [] }],
  ],
  [
    "a JSON list in a file without an extension",
    "list",
    `[{"id":"a","cmd":"x"},{"id":"g","apps":[]}]`,
    [app, { kind: "group", id: "g", apps: [] }],
  ],
  ["the response of GET /v2/apps", "apps.json", `{"apps":[{"id":"a","cmd":"x"}]}`, [app]],
  ["the response of GET /v2/apps/a", "app.json", `{"app":{"id":"a","cmd":"x"}}`, [app]],
])("%s", async (_, name, text, expected) => {
  expect(await itemsIn(name, text)).toEqual(expected);
});

test("keeps environment and label values exactly as written", async () => {
  const yaml =
    "id: a\nenv:\n  VERSION: 1.10\n  ON: true\n  SECRET: {secret: s}\nlabels: {n: 007}\ncpus: 0.50\n";
  expect(await itemsIn("env.yaml", yaml)).toEqual([
    {
      kind: "app",
      id: "a",
      env: { VERSION: "1.10", ON: "true", SECRET: { secret: "s" } },
      labels: { n: "007" },
      cpus: 0.5,
    },
  ]);
  const json = `{"id":"p","containers":[{"environment":{"PORT":80}}]}`;
  expect(await itemsIn("env.json", json)).toMatchObject([{ containers: [{ environment: { PORT: "80" } }] }]);
});

test.each([
  ["x.yaml", "id: a\ncmd: [\n", /x\.yaml:\d: invalid YAML: /],
  ["x.json", '{"id": "a"\n"cmd"}', /x\.json:2: invalid JSON: /],
  ["chat.yaml", "Here is the file:\n```yaml\nid: a\n```\n", /chat\.yaml:2: invalid YAML/],
  ["fence.yaml", "```yaml\nid: a\n```\n", /fence\.yaml:1: invalid YAML/],
  ["latin.yaml", Buffer.from("id: a\ncmd: é\n", "latin1"), /latin\.yaml:2: not UTF-8; save/],
  ["marked.yaml", Buffer.from("\ufeffid: a\n", "utf16le"), /marked\.yaml:1: not UTF-8 but UTF-16/],
  ["wide.yaml", Buffer.from("id: a\n", "utf16le").swap16(), /wide\.yaml:1: not UTF-8 but UTF-16/],
  ["cr.yaml", "id: a\rcmd: x\rcmd: y\r", /cr\.yaml:3: invalid YAML/],
  ["empty.yaml", "# nothing\n", /empty\.yaml is empty/],
  ["text.yaml", "hello", /expected an app, pod or group/],
])("rejects %s and reports the location", async (name, text, message) => {
  await expect(itemsIn(name, text)).rejects.toThrow(message);
});

test("points from a Compose file to the guide that converts it", async () => {
  await expect(itemsIn("compose.yaml", "services:\n  web:\n    image: nginx\n")).rejects.toThrow(
    /is a Docker Compose file.*deploying-an-application\.md/,
  );
});

test.each([
  "id:~a",
  "id:~a\ncmd: x",
  "id: a\ncmd:~x\nmem: 1",
  "id: a\r\ncmd:~x\r\n",
  "id: a\nmem~: 1",
  "id: a\nmem: ~1",
  "id: a\nmem: 1~",
  "id: a\nmem: 1~# MB",
  "id: a\nenv:~\n  A: b",
  "id: a\nenv:\n  A:~b",
  "id: a\nenv:\n~ A: b",
  "id: a\nenv: { A:~b }",
  "id: a\nargs:\n  -~b",
  'id: a\ncmd: "x"~',
  'id: a\n"cmd":~x',
  "id: a\n~\ncmd: x",
  "id: a\n---\nid:~b",
  '{"id": "a",\n"mem~": 1}',
])("names the no-break space at ~ in %j", async (text) => {
  const lines = text.slice(0, text.indexOf("~") + 1).split("\n");
  await expect(itemsIn("pasted", text.replace("~", "\u00a0"))).rejects.toThrow(
    `pasted:${lines.length}: unexpected no-break space (U+00A0) in column ${lines.at(-1)?.length};`,
  );
});

test("names an invisible character in the syntax of a JSON file or request", async () => {
  const [text, message] = ['{"id":\u200b"a"}', "zero-width space (U+200B) in column 7"];
  await expect(itemsIn("a.json", text)).rejects.toThrow(message);
  expect(JSON.stringify(parseBody(text))).toContain(message);
});

test("keeps the invisible characters within values, in quotes and in blocks", async () => {
  const pasted = (text: string) => text.replaceAll("~", "\u00a0");
  const text = '\ufeffid: a #~\nenv:\n  A: Note:~5~km\n  B: "~"\n  C: |\n    ~x:~y\n';
  expect(await itemsIn("a.yaml", pasted(text))).toMatchObject([
    { id: "a", env: { A: pasted("Note:~5~km"), B: pasted("~"), C: pasted("~x:~y\n") } },
  ]);
});
