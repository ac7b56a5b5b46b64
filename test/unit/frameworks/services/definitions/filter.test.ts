// Filters for app lists.
import { expect, test } from "vitest";
import { type AppQuery, appFilter } from "../../../../../src/frameworks/services/definitions/index.ts";
import { Requests, sleep } from "./samples.ts";

const requests = new Requests();
requests.post({ id: "/shop/web", ...sleep, labels: { tier: "front", "a b": "x,y" } });
const web = requests.app("/shop/web");

function matches(query: AppQuery): boolean | string {
  const filter = appFilter(query);
  return filter.ok ? web !== undefined && filter.value(web) : filter.error.body.message;
}

test.each([
  [{}, true],
  [{ id: "SHOP" }, true],
  [{ id: "shop", cmd: "wake" }, false],
  [{ cmd: "Sleep" }, true],
  [{ label: "" }, true],
  [{ label: "tier" }, true],
  [{ label: "toString" }, false],
  [{ label: "tier==front, tier != back" }, true],
  [{ label: "tier in (back, front)" }, true],
  [{ label: "tier notin (back,front)" }, false],
  [{ label: "a\\ b == x\\,y,tier" }, true],
  [{ label: "none != x" }, false],
])("%j", (query, expected) => {
  expect(matches(query)).toBe(expected);
});

test.each(["==", "a==", "a in", "a in (", ",", "a,", "a b"])("rejects the label selector %j", (label) => {
  expect(matches({ label })).toContain(`Can not parse label selector ${label}. Reason: `);
});
