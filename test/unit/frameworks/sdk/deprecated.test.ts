// The SDK's deprecated names keep working beside their replacements.
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { Framework, Store, type TransportRequest } from "../../../../src/frameworks/sdk/index.ts";
import { VirtualClock } from "../../raft/support/virtual-clock.ts";

/** A platform on which every request is recorded and fails. */
function unreachableCluster() {
  const requests: TransportRequest[] = [];
  const transport = {
    request(request: TransportRequest): Promise<never> {
      requests.push(request);
      return Promise.reject(new Error("unreachable"));
    },
    close: () => undefined,
  };
  const clock = new VirtualClock();
  return { clock, requests, injected: { clock, random: { uint32: () => 0 }, connect: () => transport } };
}

test.each(["platform", "outside"])("a framework uses the `%s` option", async (option) => {
  const { clock, requests, injected } = unreachableCluster();
  const framework = new Framework({ masters: "nowhere:1", name: "f", [option]: injected });
  const started = expect(framework.start()).rejects.toMatchObject({ code: "stopped" });
  await framework.stop();
  await started;
  expect(framework.clock).toBe(clock);
  expect(["timeoutMs", "patienceMs"].map((field) => Reflect.get(requests[0] ?? {}, field))).toEqual([
    10_000, 10_000,
  ]);
});

test.each([
  ["platform", "timeoutMs"],
  ["outside", "patienceMs"],
])("a store uses the `%s` and `%s` options", async (platformOption, timeoutOption) => {
  const { clock, injected } = unreachableCluster();
  const store = new Store({
    masters: "nowhere:1",
    name: "s",
    [platformOption]: injected,
    [timeoutOption]: 2_000,
  });
  let error: unknown;
  store.get("key").catch((reason: unknown) => {
    error = reason;
  });
  await clock.advance(1_900);
  expect(error).toBeUndefined();
  await clock.advance(1_500);
  expect(error).toMatchObject({ code: "connection-lost" });
});

// Types have no runtime value, so this test reads the export list.
test.each([
  "Given",
  "HealthQuestion",
  "OfferWishes",
  "Outside",
  "OutsideClock",
  "OutsideFiles",
  "OutsideTimer",
  "StoreNews",
  "StoreRefusal",
  "TransportAnswer",
])("the type %s is still exported", (name) => {
  const index = readFileSync(new URL("../../../../src/frameworks/sdk/index.ts", import.meta.url), "utf8");
  expect(index).toMatch(new RegExp(`(?:[{,]|\\bas|\\btype)\\s+${name}\\s*[,}]`));
});
