// The SDK's deprecated names keep working beside their replacements.
import { expect, expectTypeOf, test } from "vitest";
import type * as Sdk from "../../../../src/frameworks/sdk/index.ts";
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

test("each deprecated type name is an alias of its replacement", () => {
  expectTypeOf<Sdk.Given<Sdk.KillPolicy>>().toEqualTypeOf<Sdk.MessageInit<Sdk.KillPolicy>>();
  expectTypeOf<Sdk.HealthQuestion>().toEqualTypeOf<Sdk.HealthCheckProbe>();
  expectTypeOf<Sdk.OfferWishes>().toEqualTypeOf<Sdk.OfferPreferences>();
  expectTypeOf<Sdk.Outside>().toEqualTypeOf<Sdk.Platform>();
  expectTypeOf<Sdk.OutsideClock>().toEqualTypeOf<Sdk.PlatformClock>();
  expectTypeOf<Sdk.OutsideFiles>().toEqualTypeOf<Sdk.PlatformFiles>();
  expectTypeOf<Sdk.OutsideTimer>().toEqualTypeOf<Sdk.PlatformTimer>();
  expectTypeOf<Sdk.StoreNews>().toEqualTypeOf<Sdk.StoreWatchEvent>();
  expectTypeOf<Sdk.StoreRefusal>().toEqualTypeOf<Sdk.StoreRejection>();
  expectTypeOf<Sdk.TransportAnswer>().toEqualTypeOf<Sdk.TransportResponse>();
});
