// Placement constraints, evaluated against the agent and the other instances.
import { expect, test } from "vitest";
import type {
  Constraint,
  ConstraintOperator,
} from "../../../../../src/frameworks/shared/definitions/types.ts";
import { app, instance, offered, PLAIN, place, placeAt, pod, text, VERSION } from "./samples.ts";

const domain = { fault_domain: { region: { name: "eu" }, zone: { name: "eu-1" } } };
const cores = { name: "cores", type: "SCALAR", scalar: { value: 8 } } as const;
const offer = offered(PLAIN, { domain, attributes: [text("rack", "r1"), cores] });

/** Creates peers in these racks. "" stands for an agent without a rack. */
function inRacks(...racks: readonly string[]) {
  return racks.map((rack, at) =>
    instance({
      id: `shop_web.instance-${at}`,
      place: placeAt(`host${at + 1}`, { attributes: rack === "" ? [] : [{ name: "rack", text: rack }] }),
    }),
  );
}

type Case = readonly [
  constraint: readonly [string, ConstraintOperator, string?],
  racks: string[],
  isMet: boolean,
];

const cases: readonly Case[] = [
  [["hostname", "IS", "host1"], [], true],
  [["@hostname", "IS", "host2"], [], false],
  [["@region", "IS", "eu"], [], true],
  [["@zone", "LIKE", "eu-."], [], true],
  [["cores", "IS", "8"], [], true],
  [["rack", "LIKE", "r"], [], false],
  [["rack", "LIKE", "r[1-3]|x"], [], true],
  [["rack", "UNLIKE", "r[1-3]"], [], false],
  [["rack", "UNLIKE", "r"], [], true],
  [["rack", "LIKE", "("], [], false],
  [["rack", "UNLIKE", "("], [], false],
  [["none", "IS", ""], [], false],
  [["none", "UNIQUE"], [], false],
  [["none", "GROUP_BY"], [], false],
  [["none", "UNLIKE", ".*"], [], true],
  [["rack", "UNIQUE"], ["r2", "r3", ""], true],
  [["rack", "UNIQUE"], ["r2", "r1"], false],
  [["hostname", "UNIQUE"], ["r2"], false],
  [["rack", "CLUSTER"], [], true],
  [["rack", "CLUSTER"], ["r1", "r1"], true],
  [["rack", "CLUSTER"], ["r2"], false],
  [["rack", "CLUSTER", "r1"], [], true],
  [["rack", "CLUSTER", "r2"], [], false],
  [["rack", "MAX_PER", "2"], ["r1", "r2", "r2"], true],
  [["rack", "MAX_PER", "2"], ["r1", "r1"], false],
  [["rack", "GROUP_BY"], ["r2", "r2"], true],
  [["rack", "GROUP_BY"], ["r1", "r2"], true],
  [["rack", "GROUP_BY"], ["r1", "r1", "r2"], false],
  [["rack", "GROUP_BY", "3"], ["r1", "r2"], false],
  [["rack", "GROUP_BY", "3"], ["r2", "r3"], true],
];

test.each(cases)("%j with peers in %j: %s", (constraint, racks, isMet) => {
  const peers = inRacks(...racks);
  const expected = isMet ? { kind: "placed" } : { reason: "UnfulfilledConstraint" };
  const [fieldName, operator, value] = constraint;
  const own = constraint.filter((part) => part !== undefined);
  expect(place(app({ constraints: [own] }), offer, { peers })).toMatchObject(expected);
  const same: Constraint = { fieldName, operator, ...(value === undefined ? {} : { value }) };
  const spec = pod({ scheduling: { placement: { constraints: [same] } } });
  expect(place(spec, offer, { peers })).toMatchObject(expected);
});

test("ignores instances of an older configuration, but counts those from before a scaling", () => {
  const [old] = inRacks("r1");
  const spec = (lastConfigChangeAt: string) =>
    app({
      constraints: [["rack", "UNIQUE"]],
      version: "2026-12-21T11:00:00.000Z",
      versionInfo: { lastConfigChangeAt, lastScalingAt: "2026-12-21T11:00:00.000Z" },
    });
  const peers = old === undefined ? [] : [old];
  expect(place(spec("2026-12-21T11:00:00.000Z"), offer, { peers }).kind).toBe("placed");
  expect(place(spec(VERSION), offer, { peers }).kind).toBe("rejected");
});

test("uses remote regions only for run specs with a region constraint", () => {
  const homeRegion = "us";
  expect(place(app(), offer, { homeRegion })).toMatchObject({ reason: "UnfulfilledConstraint" });
  expect(place(app(), offer, { homeRegion: "eu" }).kind).toBe("placed");
  expect(place(app(), offered(), { homeRegion }).kind).toBe("placed");
  expect(place(app({ constraints: [["@region", "LIKE", ".*"]] }), offer, { homeRegion }).kind).toBe("placed");
});
