// What a client sees of definitions that it may only view, and of maps with hidden entries.
import { expect, test, vi } from "vitest";
import { sourcesOf } from "../../../../../src/frameworks/shared/auth/launch-requirements.ts";
import {
  isRedacted,
  REDACTED_ERROR,
  redacted,
  visibleDefinition,
} from "../../../../../src/frameworks/shared/auth/redaction.ts";
import { cachedCheck, VisibleMap } from "../../../../../src/frameworks/shared/auth/visible-map.ts";

const PUBLIC_PARAMETERS = [
  { key: "label", value: "a" },
  { key: "env-file", value: "a" },
  { key: "name", value: "a" },
  { key: "e" },
  null,
];
const CONFIDENTIAL: readonly ((value: string) => object)[] = [
  (value) => ({ env: { A: value, B: { secret: "b" } } }),
  (value) => ({ containers: [{ environment: { A: value } }] }),
  (value) => ({ driverOptions: { o: value, type: "nfs" } }),
  (value) => ({ configs: [{ path: "/a", content: value }, { path: "/b" }, null] }),
  (value) => ({ parameters: [...["e", " --ENV "].map((key) => ({ key, value })), ...PUBLIC_PARAMETERS] }),
];

test.each(CONFIDENTIAL)(
  "a confidential value is replaced, and the result cannot be stored: case %#",
  (definition) => {
    expect(redacted(definition("a"))).toStrictEqual(definition("(redacted)"));
    const values = ["a", "", "(redacted) a", "password=(redacted)"];
    expect(values.map((value) => isRedacted(definition(value)))).toEqual([false, false, false, true]);
    expect(REDACTED_ERROR).toContain('a value is "(redacted)"');
  },
);

test.each([
  { labels: { A: "a", o: "a" }, files: [{ content: "a", key: "e", value: "a" }] },
  { env: "a", environment: null, driverOptions: "a", configs: "a", parameters: "a" },
  { driverOptions: { o: 1 } },
])("other values stay: case %#", (definition) => {
  expect(redacted(definition)).toStrictEqual(definition);
});

test("each form of a definition is computed once, and never shown to the wrong client", () => {
  const definition = { env: { A: "a" }, driverOptions: { o: "password=a" } };
  const read = (mayChange: boolean, isViewer: boolean) =>
    visibleDefinition(definition, "/a", { mayChange: () => mayChange, isRedacted: () => isViewer });
  expect(read(false, true)).toEqual({ env: { A: "(redacted)" }, driverOptions: { o: "(redacted)" } });
  expect(read(false, false)).toEqual({ env: { A: "a" }, driverOptions: { o: "password=(redacted)" } });
  expect(read(true, true)).toBe(definition);
  for (const isViewer of [true, false]) expect(read(false, isViewer)).toBe(read(false, isViewer));
});

test("a launch needs its declared secrets, and the undeclared names that it refers to", () => {
  const references = [{ secret: "db" }, { secret: "shop/b" }, { secret: 1 }, {}, "secret", null];
  expect(sourcesOf({ db: { source: "shop/a" } }, references)).toEqual(["shop/a", "shop/a", "shop/b"]);
  expect(sourcesOf(undefined, references)).toEqual(["db", "shop/b"]);
});

test("no way of reading a map shows a hidden entry", () => {
  const map = new VisibleMap(new Map(Object.entries({ a: "1", b: "2" })), (value, key) =>
    key === "a" ? undefined : `${value}!`,
  );
  const visit = vi.fn();
  map.forEach(visit);
  expect([map.size, [...map.keys()], [...map.values()], visit.mock.calls]).toEqual([
    1,
    ["b"],
    ["2!"],
    [["2!", "b", map]],
  ]);
  expect(["a", "b", "c"].map((key) => [map.has(key), map.get(key)])).toEqual([
    [false, undefined],
    [true, "2!"],
    [false, undefined],
  ]);
});

test("a path is checked once per request", () => {
  const check = vi.fn((path: string) => path === "/a");
  expect(["/a", "/b", "/a", "/b"].map(cachedCheck(check))).toEqual([true, false, true, false]);
  expect(check).toHaveBeenCalledTimes(2);
});
