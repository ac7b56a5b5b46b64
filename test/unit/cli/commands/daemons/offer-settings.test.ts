// The master's offer flags, in Mesos' formats.
import { expect, test } from "vitest";
import {
  type OfferFlags,
  offerSettings,
  parseBytes,
  parseMinimum,
  policyFromFlags,
} from "../../../../../src/cli/commands/daemons/offer-settings.ts";
import { LISTED_ROLES_MAX } from "../../../../../src/state/limits.ts";
import { DEFAULT_POLICY } from "../../../../../src/state/policy.ts";

test("parses the minimum allocatable resources as a list of alternatives", () => {
  expect(parseMinimum("cpus:0.01|mem:32")).toEqual([{ cpus: 10 }, { mem: 32_000 }]);
  expect(parseMinimum("cpus:1;mem:64| gpus:1")).toEqual([{ cpus: 1_000, mem: 64_000 }, { gpus: 1_000 }]);
  expect(parseMinimum("")).toEqual([]);
});

test("rejects invalid amounts", () => {
  expect(() => parseMinimum("cpus")).toThrow("'cpus' is not of the form name:value");
  expect(() => parseMinimum("cpus:1|ports:[1-2]")).toThrow("ports must be a number");
});

test("sizes are in powers of 1,024", () => {
  expect(["4KB", "1B", " 2 mb", "1GB"].map(parseBytes)).toEqual([4_096, 1, 2 * 1_024 ** 2, 1_024 ** 3]);
  for (const text of ["4", "4 x", "-1KB", ""]) expect(() => parseBytes(text), text).toThrow("4KB");
});

const flags: OfferFlags = {
  minAllocatableResources: "",
  roleSorter: "drf",
  frameworkSorter: "random",
  offerTimeout: 0,
  preemption: DEFAULT_POLICY.preemption,
  preemptionNotice: 1,
  allocationInterval: 0.5,
  filterGpuResources: "false",
  offerConstraintsRe2MaxMem: "8KB",
  offerConstraintsRe2MaxProgramSize: 7,
};

test("validates the role allowlist, which is unset by default", () => {
  expect(policyFromFlags(flags).listedRoles).toBeNull();
  expect(policyFromFlags({ ...flags, roles: " eng/ads, dev,dev" }).listedRoles).toEqual(
    new Set(["eng/ads", "dev"]),
  );
  expect(policyFromFlags({ ...flags, roles: "" }).listedRoles).toEqual(new Set());
  expect(() => policyFromFlags({ ...flags, roles: "dev,/eng" })).toThrow("cannot start with a slash");
  const many = Array.from({ length: LISTED_ROLES_MAX + 1 }, (_, i) => `r${i}`).join(",");
  expect(() => policyFromFlags({ ...flags, roles: many })).toThrow(String(LISTED_ROLES_MAX));
});

test("builds the policy from the flags and excludes no resource from fair sharing by default", () => {
  expect(policyFromFlags(flags)).toEqual({
    ...DEFAULT_POLICY,
    minimum: [],
    frameworkSorter: "random",
    allocationIntervalMs: 500,
    filterGpuResources: false,
    regexLimits: { memoryBytes: 8_192, programSize: 7 },
  });
  const excluded = { ...flags, fairSharingExcludedResourceNames: "gpus, disk,,", offerTimeout: 2 };
  expect(policyFromFlags(excluded)).toMatchObject({
    fairShareExcluded: new Set(["gpus", "disk"]),
    offerTimeoutMs: 2_000,
  });
});

test("disables optimistic offers by default, and accepts fractional and zero seconds", () => {
  expect(policyFromFlags(flags).optimisticAfterMs).toBeNull();
  expect(policyFromFlags({ ...flags, optimisticOffersAfter: 0 }).optimisticAfterMs).toBe(0);
  expect(policyFromFlags({ ...flags, optimisticOffersAfter: 2.5 }).optimisticAfterMs).toBe(2_500);
  const parse = offerSettings.find((each) => each.flags === "--optimistic-offers-after <seconds>")?.parse;
  expect(["0", "2.5", "60"].map((text) => parse?.(text))).toEqual([0, 2.5, 60]);
  for (const text of ["-1", "soon", "", "1e9"]) expect(() => parse?.(text), text).toThrow("from 0 to");
});
