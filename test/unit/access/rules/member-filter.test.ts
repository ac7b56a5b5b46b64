// The confidential values in a task's messages, which a viewer of its namespace does not get.
import { expect, test } from "vitest";
import { anonymousResource, withoutEnvironment } from "../../../../src/access/member-filter.ts";

const pairs = (values: Record<string, string>) =>
  Object.entries(values).map(([key, value]) => ({ key, value }));
const OTHER = { variables: [{ value: "1" }], parameters: pairs({ e: "A=1" }), parameter: pairs({ o: "pw" }) };

test.each([
  [
    "environment",
    { variables: [{ value: "1" }, { secret: {} }, null] },
    { variables: [{ value: "[redacted]" }, { secret: {} }, null] },
  ],
  [
    "docker",
    { image: "a", parameters: pairs({ e: "A=1\n2", env: "B=", label: "C=3" }) },
    { image: "a", parameters: pairs({ e: "A=[redacted]", env: "B=[redacted]", label: "C=3" }) },
  ],
  [
    "driver_options",
    { parameter: pairs({ o: "pw", type: "nfs" }) },
    { parameter: pairs({ o: "[redacted]", type: "nfs" }) },
  ],
  ["executor", { name: "a", data: "opaque" }, { name: "a" }],
])("%s is redacted", (name, message, expected) => {
  expect(withoutEnvironment(message, name)).toStrictEqual(expected);
});

test.each([
  ["labels", OTHER],
  ["environment", {}],
  ["docker", {}],
  ["driver_options", {}],
  ["value", { data: "a" }],
])("%s with %j is returned as it is, so that no permission is checked", (name, message) => {
  expect(withoutEnvironment(message, name)).toBe(message);
});

test("another role's resource keeps only its amount", () => {
  const amount = { name: 1, type: 2, scalar: 3, ranges: 4, set: 5, revocable: 6 };
  expect(anonymousResource({ ...amount, role: 7, reservations: 8, disk: 9 })).toEqual(amount);
});
