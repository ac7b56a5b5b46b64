import { describe, expect, it } from "vitest";
import {
  equal,
  formatMillis,
  formatResources,
  parseMillis,
  parseResources,
  scalarOf,
} from "../../../../src/allocator/index.ts";
import { fc } from "../../../support/seeded.ts";
import { arbitraryResources } from "../../placement/resources/arbitrary.ts";
import { res } from "../helpers.ts";

describe("the --resources syntax", () => {
  it("parses scalars, ranges and sets", () => {
    expect(formatResources(res("cpus:2;mem:4096;disk:8192;ports:[31000-32000, 22-22];zones:{a,b}"))).toBe(
      "cpus:2; disk:8192; mem:4096; ports:[22-22,31000-32000]; zones:{a,b}",
    );
  });

  it("allows whitespace, empty parts and repeated names", () => {
    expect(formatResources(res(" cpus : 1.5 ;; cpus:0.5; ports:[ 1 - 2 , 3 - 4 ]; "))).toBe(
      "cpus:2; ports:[1-4]",
    );
    expect(res("")).toEqual([]);
  });

  it.each([
    ["cpus", "'cpus' is not of the form name:value"],
    [":1", "':1' is not of the form name:value"],
    ["cpus:-1", "Resource 'cpus': '-1' is not a number"],
    ["cpus:1e3", "Resource 'cpus': '1e3' is not a number"],
    ["cpus:", "Resource 'cpus': '' is not a number"],
    ["cpus:.", "Resource 'cpus': '.' is not a number"],
    ["cpus:1;cpus:{a}", "Resource 'cpus': is both scalar and set"],
    ["cpus():1", "Resource 'cpus': the role is missing"],
    ["cpus(dev:1", "'cpus(dev:1' is not of the form name:value"],
    ["ports:[1]", "Resource 'ports': '1' is not of the form begin-end"],
    ["ports:[2-1]", "Resource 'ports': the range 2-1 ends before it begins"],
    ["ports:[1-2", "Resource 'ports': '[1-2' is not a number"],
    ["mem:1000000000.001", "Resource 'mem': '1000000000.001' exceeds 1000000000"],
  ])("rejects %s", (text, expectedError) => {
    expect(parseResources(text)).toEqual({ ok: false, error: expectedError });
  });

  it("reserves resources that name a role other than *", () => {
    expect(formatResources(res("cpus(dev/eu):1; cpus:2; mem(*):64"))).toBe(
      "cpus:2; cpus(reservations: [(STATIC,dev/eu)]):1; mem:64",
    );
  });

  it("rejects text above the length limit", () => {
    expect(parseResources("x".repeat(100_001)).ok).toBe(false);
  });

  it.each([
    ["0.1", 100],
    ["0.09999", 100],
    ["0.0004999", 0],
    ["0.0005", 1],
    [".5", 500],
    ["7.", 7_000],
    ["1.0005", 1_001],
    ["1.9999", 2_000],
    ["1000000000", 1_000_000_000_000],
  ])("parses scalars exactly and rounds to 3 decimals: %s", (text, millis) => {
    expect(parseMillis(text)).toEqual({ ok: true, value: millis });
    if (millis > 0) expect(scalarOf(res(`cpus:${text}`), "cpus")).toBe(millis);
  });

  it("round-trips any resources without metadata", async () => {
    await fc.assert(
      fc.property(arbitraryResources(), (resources) => {
        expect(equal(res(formatResources(resources)), resources)).toBe(true);
      }),
    );
  });

  it("round-trips scalars", async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 0, max: 1_000_000_000_000 }), (millis) => {
        expect(parseMillis(formatMillis(millis))).toEqual({ ok: true, value: millis });
      }),
    );
  });
});
