// Any text in `env` reaches the task unchanged, in every file format.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { stringify } from "yaml";
import type { TaskInfo } from "../../../../../src/contract/types.ts";
import { newTaskPlacement } from "../../../../../src/frameworks/jobs/place-task.ts";
import { readApplication } from "../../../../../src/host/definitions/application.ts";
import { readDefinitions } from "../../../../../src/host/definitions/definition-files.ts";
import { assertDefined } from "../../../../../src/kernel/assert.ts";
import { parseText } from "../../../../../web/src/editor/definition-text.ts";
import { fc } from "../../../../support/seeded.ts";
import { offered, placed, tasksOf, variablesOf } from "../placement/samples.ts";
import { Requests } from "./samples.ts";

const directory = mkdtempSync(join(tmpdir(), "tepui-env-text-"));
afterAll(() => rmSync(directory, { recursive: true }));

function write(text: string, name: string): string {
  writeFileSync(join(directory, name), text);
  return join(directory, name);
}

function read(text: string, name = "app.yaml") {
  return readDefinitions([write(text, name)]);
}

/** The value of `V` in the first task of the file's app, pod or job. */
async function valueInTask(text: string, name: string): Promise<unknown> {
  const application = await readApplication([write(text, name)]);
  let task: TaskInfo | undefined;
  if (application.jobs.length > 0) {
    const work = assertDefined(application.jobs[0], "a job").definition.run;
    const request = { taskId: "a_1.0.1", jobId: "a", runId: "1", index: 0, attempt: 1, work };
    const placement = newTaskPlacement(() => undefined)(offered(), request, 0);
    task = placement.kind === "placed" ? placement.operations[0]?.launch?.task_infos?.[0] : undefined;
  } else {
    const { kind, body } = assertDefined(application.items[0], "a service");
    const requests = new Requests();
    expect(kind === "pod" ? requests.postPod(body) : requests.post(body)).toBeUndefined();
    [task] = tasksOf(placed(assertDefined(requests.desired.specs.get("/a"), "the service")));
  }
  return variablesOf(assertDefined(task, "a task")).V;
}

const NUMBER = /^-?(0|[1-9]\d{0,24})(\.\d{1,3}0)?(e\d{1,3})?$/;
const KNOWN = [
  "1.10",
  "01234",
  "1234e56",
  "0x1F",
  "0o17",
  "+1",
  "-0",
  ".5",
  ".inf",
  "TRUE",
  "no",
  "null",
  "~",
  "",
];
const texts = fc.oneof(
  fc.constantFrom(...KNOWN),
  fc.stringMatching(NUMBER),
  fc.stringMatching(/^[0-9a-f]{1,8}$/),
  fc.string(),
  fc.string({ unit: "grapheme" }),
  fc.string({ unit: fc.constantFrom(..."\n\r\t 1=:#'\"\\{}$`/*") }),
);

/** As a person writes a value: without quotes, unless the syntax needs them. */
const yaml = (text: string) => (/^([\w.+~]|-\d)[\w.+-]*$|^$/.test(text) ? text : JSON.stringify(text));
const json = (text: string) => (NUMBER.test(text) ? text : JSON.stringify(text));
const APP = "id: a\ncmd: serve\n";
const POD = "id: a\ncontainers:\n- name: a\n  resources: {cpus: 1, mem: 32}\n  exec: {command: {shell: x}}\n";

const EDITOR_FORMATS: Readonly<Record<string, (text: string) => string>> = {
  "a map": (text) => `${APP}env:\n  V: ${yaml(text)}\n  W: 1\n`,
  "an anchored map": (text) => `x-env: &env\n  V: ${yaml(text)}\n${APP}env: *env\n`,
  "a merged map": (text) => `x-env: &env\n  V: ${yaml(text)}\n${APP}env:\n  <<: *env\n  W: 1\n`,
  "an anchored value": (text) => `x-v: &v ${yaml(text) || '""'}\n${APP}env: {V: *v}\n`,
  "Compose's list": (text) => `${APP}env:\n${stringify([`V=${text}`], { blockQuote: false, lineWidth: 0 })}`,
};
const FORMATS: readonly (readonly [string, string, (text: string) => string])[] = [
  ...Object.entries(EDITOR_FORMATS).map(([title, write]) => [title, "a.yaml", write] as const),
  ["a pod", "a.yaml", (text) => `x-env: &env\n  V: ${yaml(text)}\n${POD}  environment: *env\n`],
  [
    "a job",
    "a.yaml",
    (text) => `x-run: &run\n  env:\n    V: ${yaml(text)}\nid: a\nrun: {<<: *run, cmd: x}\n`,
  ],
  ["JSON", "a.json", (text) => `{"id": "a", "cmd": "serve", "mem": 1e2, "env": {"V": ${json(text)}}}`],
  ["JSON5", "a.json", (text) => `// it's 1\n{id: 'a', cmd: 'x 2', env: {W2: 1, V: ${json(text)},}}`],
  [
    "a Chronos job",
    "a.json",
    (text) =>
      `{"name": "a", "command": "x", "schedule": "R//P1D", "environmentVariables": [{"name": "V", "value": ${json(text)}}]}`,
  ],
];
const options = { numRuns: 100, examples: KNOWN.map((text): [string] => [text]) };

test.each(FORMATS)("any text reaches the task from %s", async (_, name, write) => {
  const property = fc.asyncProperty(texts, async (text) => {
    expect(await valueInTask(write(text), name)).toBe(text);
  });
  await fc.assert(property, options);
});

test.each(Object.entries(EDITOR_FORMATS))("the web UI's editor sends any text from %s", async (_, write) => {
  const property = fc.asyncProperty(texts, async (text) => {
    expect(parseText(write(text)).fields).toMatchObject({ env: { V: text } });
  });
  await fc.assert(property, options);
});

test("labels, arguments, images and keys keep their text, and numbers stay numbers", async () => {
  const [item] = await read(
    "x-n: &n 1.10\nid: a\ncpus: *n\nlabels: {v: *n, 007: 010}\nargs: [*n, true]\nuser: 01000\n" +
      "container: {docker: {image: 1234e56, parameters: [{key: a, value: 0755}]}}\n",
  );
  expect(item?.body).toEqual({
    id: "a",
    cpus: 1.1,
    labels: { v: "1.10", "007": "010" },
    args: ["1.10", "true"],
    user: "01000",
    container: { docker: { image: "1234e56", parameters: [{ key: "a", value: "0755" }] } },
  });
});

test.each([
  ["V: #fff", "env.V has no value"],
  ["V: &x1", "env.V has no value"],
  ["V: !x1", "Unresolved tag"],
  ["- V", "env lists V without a value"],
  ["- V=a: b", "must be NAME=value"],
])("refuses %j, which would lose the value", async (line, message) => {
  const text = `${APP}env:\n  ${line}\n`;
  await expect(read(text)).rejects.toThrow(message);
  expect(parseText(text).problems).toMatchObject([{ message: expect.stringContaining(message) }]);
});
