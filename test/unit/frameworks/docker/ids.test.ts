import { expect, test } from "vitest";
import { randomId } from "../../../../src/frameworks/docker/volumes/request.ts";
import { seededRandom } from "../../../../src/kernel/random.ts";

test("no container's short id is a number, which could not be resolved as its hostname", () => {
  const random = seededRandom("ids");
  const ids = Array.from({ length: 5_000 }, () => randomId(random));
  expect(ids.filter((id) => !/^(?!\d{12})[0-9a-f]{64}$/.test(id))).toEqual([]);
});
