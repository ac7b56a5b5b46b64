import { expect, test } from "vitest";
import { ShardedMap } from "../../../../../src/frameworks/services/core/state/sharded-map.ts";
import { below, chance, seededRandom } from "../../../../../src/kernel/random.ts";

test("behaves like a Map, and snapshots are unaffected by later writes", () => {
  const random = seededRandom("spread");
  const [spread, map] = [new ShardedMap<number>(), new Map<string, number>()];
  const seen: (readonly [ReadonlyMap<string, number>, ReadonlyMap<string, number>])[] = [];
  for (let step = 0; step < 5_000; step++) {
    const key = `web.instance-${below(random, 500)}`;
    if (chance(random, 0.3)) {
      spread.delete(key);
      map.delete(key);
    } else {
      spread.set(key, step);
      map.set(key, step);
    }
    expect(spread.get(key)).toBe(map.get(key));
    if (chance(random, 0.01)) seen.push([spread.snapshot(), new Map(map)]);
  }
  for (const [now, then] of seen) {
    expect(now.size).toBe(then.size);
    expect(new Map(now)).toEqual(then);
  }
});
