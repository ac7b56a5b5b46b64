// Generates small random resources. Each name always has the same kind, so any two values can be added.

import { makeResources, type ResourcePart, type Resources } from "../../../../src/allocator/index.ts";
import { fc } from "../../../support/seeded.ts";

const scalar = (name: string, max: number): fc.Arbitrary<ResourcePart> =>
  fc.integer({ min: 0, max }).map((millis) => ({ name, value: { kind: "scalar", millis } }));

const ports: fc.Arbitrary<ResourcePart> = fc
  .array(fc.tuple(fc.integer({ min: 0, max: 30 }), fc.integer({ min: 0, max: 5 })), { maxLength: 5 })
  .map((list) => ({
    name: "ports",
    value: { kind: "ranges", ranges: list.map(([begin, length]) => ({ begin, end: begin + length })) },
  }));

const zones: fc.Arbitrary<ResourcePart> = fc
  .array(fc.constantFrom("a", "b", "c", "d", "é", "Z"), { maxLength: 6 })
  .map((items) => ({ name: "zones", value: { kind: "set", items } }));

/** Generates up to six parts, each with one of the given metadata strings. */
export function arbitraryResources(metas: readonly string[] = [""]): fc.Arbitrary<Resources> {
  const part = fc.oneof(scalar("cpus", 4_000), scalar("mem", 4_000), ports, zones);
  const withMeta = fc.tuple(part, fc.constantFrom(...metas)).map(([plain, meta]) => ({ ...plain, meta }));
  return fc.array(withMeta, { maxLength: 6 }).map((parts) => {
    const result = makeResources(parts);
    if (!result.ok) throw new Error(result.error);
    return result.value;
  });
}
