// Checks the parts of the documentation that can be verified automatically: quoted code, the table of limits, and
// links.
import { existsSync, globSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import { INDEX, linkedFiles, summaryOf } from "../../../scripts/docs/site/summary.ts";
import { allLimits } from "../../../scripts/limits.ts";
import { currentPage, pageWithLimits } from "../../../scripts/limits-table.ts";
import { AGENT_PATHS } from "../../../src/contract/calls/agent-calls.ts";
import { MASTER_PATHS } from "../../../src/contract/calls/master-calls.ts";
import { enumNumbers } from "../../../src/contract/generated/schema.ts";

const root = join(import.meta.dirname, "..", "..", "..");
const read = (path: string): string => readFileSync(join(root, path), "utf8");
const pages = ["README.md", "CONTRIBUTING.md", "CHANGELOG.md", ...globSync("docs/**/*.md", { cwd: root })];

test("the guide's example framework matches its source file", () => {
  const [, path = "", code] =
    /<!-- (src\/\S+\.ts) -->\n```ts\n([\s\S]*?)\n```/.exec(read("docs/guides/writing-a-framework.md")) ?? [];
  expect(code).toBe(read(path).trimEnd().replace('"../sdk/index.ts"', '"tepui/sdk"'));
  expect(code?.split("\n").length).toBeLessThanOrEqual(30);
});

test("the Java example matches the file that the system test runs", () => {
  const [, path = "", code] =
    /<!-- (test\/\S+\.java) -->\n```java\n([\s\S]*?)\n```/.exec(read("docs/guides/java-frameworks.md")) ?? [];
  expect(code).toBe(read(path).trimEnd());
});

test("limits.md has the current values (update it with npm run docs)", async () => {
  expect(await pageWithLimits(currentPage())).toBe(currentPage());
});

test("limits.md lists every limit that an error message names", async () => {
  const names = (await allLimits()).map(({ name }) => name);
  const sources = globSync("src/**/*.ts", { cwd: root }).map(read).join("\n");
  const inMessages = new Set([...sources.matchAll(/ \(([A-Z_]+)\)/g)].map(([, name]) => name));
  const named = names.filter((name) => inMessages.has(name));
  expect(named.length).toBeGreaterThan(30);
  expect(named.filter((name) => !currentPage().includes(`\`${name}\``))).toEqual([]);
});

test("every limit has a doc comment", async () => {
  const undocumented = (await allLimits()).filter(({ text }) => text === "");
  expect(undocumented.map(({ module, name }) => `${module} ${name}`)).toEqual([]);
});

test.each(pages)("%s links only to existing files", (page) => {
  expect(linkedFiles(page, read(page)).filter((file) => !existsSync(join(root, file)))).toEqual([]);
});

test(`${INDEX} lists every page exactly once`, () => {
  expect(linkedFiles("SUMMARY.md", summaryOf(read(INDEX))).toSorted()).toEqual(pages.toSorted());
});

const manual = pages.filter((page) => page !== "CHANGELOG.md");

test.each(manual)("%s mentions only existing files", (page) => {
  const named = [...read(page).matchAll(/`((?:src|test|simulations|scripts|bench|bin|docs)\/[\w./-]+)`/g)];
  expect(named.map(([, path = ""]) => path).filter((path) => !existsSync(join(root, path)))).toEqual([]);
});

test("the documentation mentions only existing limits", async () => {
  const names = new Set((await allLimits()).map(({ name }) => name));
  const named = manual.flatMap((page) => [
    ...read(page).matchAll(/`((?!TEPUI_)[A-Z_]+_(?:MAX|MIN|MS|BYTES))`/g),
  ]);
  expect(named.map(([, name = ""]) => name).filter((name) => !names.has(name))).toEqual([]);
});

test.each(pages)("%s links only to existing headings", (page) => {
  const links = [...read(page).matchAll(/\]\(([^):#\s]*)#([^)\s]+)\)/g)];
  const broken = links.filter(([, target, anchor = ""]) => {
    const named = target ? join(dirname(page), target) : page;
    return named.endsWith(".md") && !headings(read(named)).includes(anchor);
  });
  expect(broken.map(([link]) => link)).toEqual([]);
});

/** Returns the anchors of a page's headings. */
function headings(page: string): readonly string[] {
  return [...page.matchAll(/^#+ (.+)$/gm)].map(([, title = ""]) =>
    title
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N} _-]/gu, "")
      .replaceAll(" ", "-"),
  );
}

/** The section of the compatibility page that must list the values of each Mesos enum. */
const ENUM_SECTIONS: readonly (readonly [heading: string, kind: keyof typeof enumNumbers])[] = [
  ["Scheduler API", "SchedulerCallType"],
  ["Scheduler API", "SchedulerEventType"],
  ["Scheduler API", "FrameworkInfoCapabilityType"],
  ["Offer operations", "OfferOperationType"],
  ["Executor API", "ExecutorCallType"],
  ["Executor API", "ExecutorEventType"],
  ["Master operator API", "MasterCallType"],
  ["Agent operator API", "AgentCallType"],
  ["Resources", "ResourceDiskInfoSourceType"],
  ["Containers", "VolumeSourceType"],
];

test.each(ENUM_SECTIONS)("the compatibility section %s lists every %s", (heading, kind) => {
  const names = Object.keys(enumNumbers[kind]).filter((name) => name !== "UNKNOWN");
  const words = wordsUnder(heading);
  expect(names.filter((name) => !words.has(name))).toEqual([]);
});

const PATHS: readonly (readonly [heading: string, paths: readonly string[]])[] = [
  ["Master operator API", Object.keys(MASTER_PATHS).map((name) => name.replace(/^\w+ /, ""))],
  ["Agent operator API", AGENT_PATHS.map(({ path }) => path)],
];

test.each(PATHS)("the compatibility section %s lists every Mesos path", (heading, paths) => {
  const section = sectionUnder(heading);
  const mesosPaths = paths.filter((path) => !/^\/(?:tepui\/|ui$)/.test(path));
  expect(mesosPaths.filter((path) => !section.includes(`\`${path}\``))).toEqual([]);
});

function wordsUnder(heading: string): ReadonlySet<string> {
  return new Set(sectionUnder(heading).match(/[\w/]+/g));
}

/** Returns the text of a section, including its subsections. */
function sectionUnder(heading: string): string {
  const lines = read("docs/reference/mesos-compatibility.md").split("\n");
  const from = lines.findIndex((line) => line.replace(/^#+ /, "") === heading);
  const level = lines[from]?.indexOf(" ") ?? 0;
  const next = new RegExp(`^#{1,${level}} `);
  const length = lines.slice(from + 1).findIndex((line) => next.test(line));
  return lines.slice(from + 1, length < 0 ? undefined : from + 1 + length).join("\n");
}
