// Resources that an ACCEPT leaves unused are offered again immediately, unless they are filtered.
import { expect, test } from "vitest";
import { NO_RESOURCES, type Resources } from "../../../../src/allocator/resources/resources.ts";
import { asId, asMillis } from "../../../../src/kernel/ids.ts";
import { triggersAllocation } from "../../../../src/master/leader/allocation-triggers.ts";
import type { EventOf } from "../../../../src/state/events.ts";

const rest: Resources = [{ name: "cpus", meta: "", value: { kind: "scalar", millis: 500 } }];

test("an ACCEPT triggers allocation if it leaves unfiltered resources", () => {
  const accepted: EventOf<"OffersAccepted"> = {
    kind: "OffersAccepted",
    frameworkId: asId("f"),
    agentId: asId("a"),
    role: asId("r"),
    offerIds: [],
    unused: rest,
    refuseUntil: null,
  };
  expect(triggersAllocation(accepted)).toBe(true);
  expect(triggersAllocation({ ...accepted, unused: NO_RESOURCES })).toBe(false);
  expect(triggersAllocation({ ...accepted, refuseUntil: asMillis(5_000) })).toBe(false);
});
