import { expect, test } from "vitest";
import { ShardedMap } from "../../../../../src/frameworks/services/core/state/sharded-map.ts";
import { below, chance, seededRandom } from "../../../../../src/kernel/random.ts";

test("behaves like a Map, and snapshots are unaffected by later writes", () => {
  const random = seededRandom("spread");
  const [sharded, map] = [new ShardedMap<number>(), new Map<string, number>()];
  const snapshots: (readonly [ReadonlyMap<string, number>, ReadonlyMap<string, number>])[] = [];
  for (let step = 0; step < 5_000; step++) {
    const key = `web.instance-${below(random, 500)}`;
    if (chance(random, 0.3)) {
      sharded.delete(key);
      map.delete(key);
    } else {
      sharded.set(key, step);
      map.set(key, step);
    }
    expect(sharded.get(key)).toBe(map.get(key));
    if (chance(random, 0.01)) snapshots.push([sharded.snapshot(), new Map(map)]);
  }
  for (const [snapshot, expected] of snapshots) {
    expect(snapshot.size).toBe(expected.size);
    expect(new Map(snapshot)).toEqual(expected);
  }
});
