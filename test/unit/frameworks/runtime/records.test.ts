// The schemas and versions of stored records, with the records that earlier releases wrote.
import { expect, test } from "vitest";
import { gangs } from "../../../../examples/gang/gang.ts";
import { recordsOf } from "../../../../src/frameworks/custom/records.ts";
import { parseSpec } from "../../../../src/frameworks/custom/requests.ts";
import { Records } from "../../../../src/frameworks/kubernetes/etcd/records.ts";
import {
  decodeRecord,
  encodeRecord,
  parseStored,
  readStored,
  recordType,
  splitKey,
  typeOfKey,
} from "../../../../src/frameworks/runtime/records/codec.ts";
import {
  constant,
  list,
  number,
  record,
  string,
  variants,
} from "../../../../src/frameworks/runtime/records/schemas.ts";
import { inflate } from "../../../../src/frameworks/services/store/codec.ts";
import { SERVICES_RECORDS } from "../../../../src/frameworks/services/store/records.ts";
import { RECORDED_RELEASES, recorded, TYPES_BY_STORE } from "../../../records/recorded.ts";

/** These keys coordinate the processes, or hold raw data. */
const WITHOUT_SCHEMA = ["lease", "turn", "clock-offset", "config", "secret"];

test.each(RECORDED_RELEASES)(
  "every record of %s opens whole, and is written unchanged in format 12",
  (release) => {
    let count = 0;
    for (const [store, types] of Object.entries(TYPES_BY_STORE))
      for (const entry of recorded(release, store)) {
        if (WITHOUT_SCHEMA.includes(splitKey(entry.key)[0])) continue;
        const type = typeOfKey(types, entry.key) ?? expect.fail(`${entry.key} has no schema`);
        const written = encodeRecord(type, entry.key, decodeRecord(type, entry, inflate), 12);
        expect(written).toBe(JSON.stringify(parseStored(entry.value, inflate)));
        count++;
      }
    expect(count).toBeGreaterThan(30);
  },
);

function specWith(fields: object, definitionFields: object = {}): string {
  const spec = JSON.parse(
    recorded("f4763dd8", "marathon").find(({ key }) => key.startsWith("spec//shop/web@"))?.value ?? "",
  );
  return JSON.stringify({ ...spec, definition: { ...spec.definition, ...definitionFields }, ...fields });
}

test("unknown fields are kept, and the limits of requests do not apply", () => {
  const text = specWith(
    { later: [1] },
    { later: {}, cmd: "", cpus: -1, instances: 2 ** 40, id: "Not A Path" },
  );
  expect(readStored(SERVICES_RECORDS.spec, text)).toEqual({ ok: true, value: JSON.parse(text) });
});

test.each([
  ["{", "is not valid JSON"],
  ['{"deflated":"x"}', "is not valid JSON"],
  ["null", "is invalid: its value must be an object"],
  [specWith({ kind: "job" }), "is invalid: kind must be app or pod"],
  [specWith({}, { instances: undefined }), "is invalid: definition/instances is missing"],
  [specWith({}, { mem: "4G" }), "is invalid: definition/mem must be a number"],
  [specWith({}, { container: null }), "is invalid: definition/container must be an object"],
  [specWith({}, { fetch: [{ password: "sesame" }] }), "is invalid: definition/fetch(0)/uri must be a string"],
  [specWith({}, { fetch: ["sesame"] }), "is invalid: definition/fetch(0) must be an object"],
  [specWith({ recordVersion: "2" }), "is invalid: recordVersion must be a positive integer"],
  [
    specWith({ recordVersion: 9 }),
    "is from a newer release: its recordVersion is 9, and this release reads up to 1",
  ],
])("an error names the field, and quotes no value (%#)", (text, error) => {
  expect(readStored(SERVICES_RECORDS.spec, text, inflate)).toEqual({ ok: false, error });
});

test("a schema that lacks a part of its type does not compile", () => {
  // @ts-expect-error an optional field
  record<{ a?: string }>({}, {});
  // @ts-expect-error a nested field
  record<{ a: readonly { b: string; c?: number }[] }>({ a: list(record({ b: string }, {})) }, {});
  // @ts-expect-error a constant
  record<{ a: "x" | "y" }>({ a: constant("x") }, {});
  // @ts-expect-error null
  record<{ a: number | null }>({ a: number }, {});
  // @ts-expect-error a variant
  variants<{ kind: "x" } | { kind: "y" }>({ x: record({}, {}) });
  // @ts-expect-error the value has another type
  expect(() => encodeRecord(recordType(number), "count", "1")).toThrow('"count" was not written');
});

test.each([
  ["1 x 1 0 identity 0 eA==", "modRevision must be a number"],
  ["1 1 1 0 zstd 0 eA==", "encoding must be identity or deflate"],
  ["1 1 1 0 deflate 0 eA==", "its data cannot be decompressed"],
  ["1 1 1 0 identity 9999999999 eA==", "its data is incomplete"],
])("the Kubernetes object %s is refused", (value, error) => {
  const load = () => new Records().load([{ key: "object:/a", value, version: 1 }]);
  expect(load).toThrow(`the record "object:/a" is invalid: ${error}`);
});

test("a user's core migrates and validates its own specs", () => {
  const read = (value: unknown, version: number) => {
    const { workers, size = version === 1 ? workers : undefined } = value as Record<string, unknown>;
    if (typeof size !== "number") throw new Error("size must be a number");
    return { size, user: "kim" };
  };
  const core = { ...gangs, storedSpec: { version: 2, read } };
  const { workload } = recordsOf(core);
  const migrated = decodeRecord(workload, { key: "", value: '{"spec":{"workers":3},"version":7}' });
  const text = encodeRecord(workload, "", migrated);
  expect(JSON.parse(text)).toEqual({ spec: { size: 3, user: "kim" }, version: 7, recordVersion: 2 });
  expect(readStored(recordsOf(gangs).workload, text)).toMatchObject({
    error: expect.stringContaining("newer"),
  });
  expect(readStored(workload, '{"spec":{},"version":1}')).toMatchObject({
    error: "is invalid: spec: size must be a number",
  });
  expect(JSON.stringify(parseSpec(core, "/a", { workers: 1, command: "x" }))).toContain(
    "size must be a number",
  );
});
