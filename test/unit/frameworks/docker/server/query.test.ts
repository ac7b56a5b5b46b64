// Query parameters in the forms that Docker's clients send.
import { expect, test } from "vitest";
import {
  booleanParam,
  filtersParam,
  integerParam,
  timeParam,
} from "../../../../../src/frameworks/docker/http/query.ts";

const NOW = Date.parse("2026-01-02T00:00:00Z");
const query = (value: string) => new URLSearchParams({ x: value });
const filters = (json: string) =>
  filtersParam(new URLSearchParams({ filters: json }), ["label", "label!", "dangling"]);

test("booleans and integers", () => {
  const asBoolean = (value: string) => booleanParam(query(value), "x", true);
  expect(["1", "true", "True", "yes"].filter((value) => !asBoolean(value))).toEqual([]);
  expect(["", "0", "False", " no", "None"].filter(asBoolean)).toEqual([]);
  expect(booleanParam(query(""), "y", true)).toBe(true);
  expect(["-1", " 7", ""].map((value) => integerParam(query(value), "x"))).toEqual([-1, 7, undefined]);
  expect(() => integerParam(query("1.5"), "x")).toThrow('invalid value for x: "1.5"');
});

test("times are timestamps, dates or durations", () => {
  const times = ["1767312000.250000000", "2026-01-02T01:00:00+01:00", "1h30m", "500ms", "0", ""];
  const expected = [NOW + 250, NOW, NOW - 5_400_000, NOW - 500, undefined, undefined];
  expect(times.map((value) => timeParam(query(value), "x", NOW))).toEqual(expected);
  expect(() => timeParam(query("yesterday 1"), "x", NOW)).toThrow("is not a time or duration");
});

test("filters are lists or objects, and all labels must match", () => {
  for (const json of ['{"label":["a=b=c","d"]}', '{"label":{"a=b=c":true,"d":true}}']) {
    expect(filters(json).matchesLabels({ a: "b=c", d: "" })).toBe(true);
    expect(filters(json).matchesLabels({ a: "b=c" })).toBe(false);
  }
  expect(filters('{"label":["constructor"]}').matchesLabels({})).toBe(false);
  expect(filters('{"label!":["keep"]}').matchesLabels({ keep: "" })).toBe(false);
  expect(filters('{"dangling":["True"]}').boolean("dangling")).toBe(true);
  expect(() => filters('{"dangling":["maybe"]}').boolean("dangling")).toThrow(
    "invalid filter 'dangling=[maybe]'",
  );
  expect(() => filters('{"color":["red"]}')).toThrow("invalid filter 'color'");
  for (const json of ["{", "[]", '{"label":"a"}', '{"label":[1]}'])
    expect(() => filters(json)).toThrow("invalid filter");
});
