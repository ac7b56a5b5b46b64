// The check of a room, the count and the selection agree, for any mix of reservations.
import { expect, test } from "vitest";
import { asId } from "../../../src/kernel/ids.ts";
import { fullReserveOf, withoutGpuReserve } from "../../../src/placement/gpu-reserve.ts";
import { RESERVATION_OWNER_LABEL } from "../../../src/placement/resources/metadata.ts";
import { add, contains, type Resources, sum, without } from "../../../src/placement/resources/resources.ts";
import {
  checkRoom,
  countIn,
  fitsInto,
  mayFitAny,
  missingFrom,
  portResources,
  type RoomNeeds,
  select,
} from "../../../src/placement/room.ts";
import { fc } from "../../support/seeded.ts";
import { res } from "../allocator/helpers.ts";

const reserved = (role: string, owner?: string) => {
  const labels = owner && { labels: [{ key: RESERVATION_OWNER_LABEL, value: owner }] };
  return JSON.stringify({ reservations: [{ type: "DYNAMIC", role, labels }] });
};
const withMeta = (resources: Resources, meta: string) => sum(resources.map((each) => [{ ...each, meta }]));
const needing = (text: string, more: Partial<RoomNeeds> = {}): RoomNeeds => ({
  role: asId("eng/web"),
  resources: res(text),
  ...more,
});

const METAS = ["", reserved("eng"), reserved("ops"), reserved("eng", "db"), '{"revocable":{}}'];
/** Each port has one of the metadata. */
const rooms = fc
  .array(fc.tuple(fc.nat(3), fc.constantFrom("", ...METAS)), { minLength: 1, maxLength: 10 })
  .map((parts) =>
    sum(parts.map(([n, meta], at) => withMeta(add(res(`cpus:${n};mem:2`), portResources([78 + at])), meta))),
  );
const tasks = fc
  .tuple(
    fc.constantFrom("cpus:0.5", "cpus:2;mem:3", "cpus:1;ports:[79-79]", "mem:1;ports:[80-80]"),
    fc.record(
      {
        dynamicPorts: fc.nat(2),
        acceptedRoles: fc.subarray(["*", "eng", "ops"], { minLength: 1 }),
        reservationOwner: fc.constantFrom("db", "other"),
      },
      { requiredKeys: [] },
    ),
  )
  .map(([text, more]) => needing(text, more));

test("tasks can be selected as often as they are counted, and get exactly what they need and may use", async () => {
  let selections = 0;
  await fc.assert(
    fc.property(tasks, rooms, fc.nat(99), (needs, all, percent) => {
      const { acceptedRoles = ["*", "eng"], reservationOwner, dynamicPorts: count = 0 } = needs;
      const allowed = [
        acceptedRoles.includes("*") && "",
        acceptedRoles.includes("eng") && reserved("eng"),
        reservationOwner === "db" && reserved("eng", "db"),
      ];
      let room = all;
      for (let left = countIn({ ...needs, onePerAgent: false }, all); left > 0; left--, selections++) {
        expect([checkRoom(needs, room), fitsInto(needs, room), mayFitAny([needs])(room)]).toEqual([
          null,
          true,
          true,
        ]);
        const { resources, dynamicPorts } = select(needs, room, percent / 100);
        expect(contains(room, resources)).toBe(true);
        expect(resources.filter(({ meta }) => !allowed.includes(meta))).toEqual([]);
        expect(withMeta(resources, "")).toEqual(add(needs.resources, portResources(dynamicPorts)));
        const isDynamic = (port: number) => port !== 80 && !contains(needs.resources, portResources([port]));
        expect(new Set(dynamicPorts.filter(isDynamic)).size).toBe(count);
        room = without(room, resources);
      }
      expect([checkRoom(needs, room) === null, fitsInto(needs, room)]).toEqual([false, false]);
    }),
    { numRuns: 500 },
  );
  expect(selections).toBeGreaterThan(200);
});

test("a task fits once what it misses is freed", async () => {
  await fc.assert(
    fc.property(tasks, rooms, ({ acceptedRoles: _, ...needs }, room) => {
      const missing = missingFrom(needs, room, () => [portResources([900, 901])]) ?? [];
      expect(missing.length === 0).toBe(fitsInto(needs, room));
      expect(fitsInto(needs, add(room, missing))).toBe(true);
    }),
  );
  expect(missingFrom(needing("cpus:1", { dynamicPorts: 1 }), [], () => [res("cpus:1")])).toBeNull();
});

test("a task takes its own reservation, then its role's, then unreserved resources", () => {
  const parts = [reserved("eng", "db"), reserved("eng"), ""].map((meta) => withMeta(res("cpus:1"), meta));
  for (const cpus of [1, 2, 3])
    expect(select(needing(`cpus:${cpus}`, { reservationOwner: "db" }), sum(parts)).resources).toEqual(
      sum(parts.slice(0, cpus)),
    );
});

test.each([
  [needing("disk:9;mem:9"), { kind: "resource", name: "mem", needed: 9_000, available: 2_000 }],
  [needing("ports:[81-82]"), { kind: "port", port: 82 }],
  [needing("cpus:1", { dynamicPorts: 2 }), { kind: "dynamic-ports", needed: 2, available: 1 }],
])("a refusal names the first shortage (%#)", (needs, refusal) => {
  expect(checkRoom(needs, res("cpus:1;mem:2;ports:[80-81]"))).toEqual(refusal);
});

test("the master and a framework leave the same reserve for free GPUs", async () => {
  const total = res("cpus:8;mem:8;gpus:2");
  const amount = fc.integer({ min: 1, max: 8 });
  await fc.assert(
    fc.property(amount, amount, amount, fc.nat(2), fc.nat(2), (cpus, mem, needed, neededMem, gpus) => {
      const [needs, room] = [
        needing(`cpus:${needed};mem:${neededMem}`),
        res(`cpus:${cpus};mem:${mem};gpus:${gpus}`),
      ];
      expect(checkRoom(needs, room, fullReserveOf(total)) === null).toBe(
        fitsInto(needs, withoutGpuReserve(total, room)),
      );
    }),
    { numRuns: 500 },
  );
});
