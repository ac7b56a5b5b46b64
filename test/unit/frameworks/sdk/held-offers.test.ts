// The warning about offers that a scheduler neither accepts nor declines.
import { expect, onTestFinished, test, vi } from "vitest";
import type { Offer } from "../../../../src/contract/types.ts";
import { WARNING_DELAY_MS } from "../../../../src/frameworks/sdk/limits.ts";
import { HeldOffers } from "../../../../src/frameworks/sdk/scheduler/held-offers.ts";
import { VirtualClock } from "../../raft/support/virtual-clock.ts";

test("warns about one offer that is held, but not about overlapping offers that are each held briefly", async () => {
  const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => undefined);
  onTestFinished(() => warn.mockRestore());
  const clock = new VirtualClock();
  const held = new HeldOffers(clock);
  for (let offer = 1; offer <= 4; offer++) {
    held.add([{ id: { value: `o${offer}` } } as Offer]);
    held.onCall({ type: "DECLINE", decline: { offer_ids: [{ value: `o${offer - 1}` }] } });
    await clock.advance(WARNING_DELAY_MS / 2);
  }
  expect(warn).not.toHaveBeenCalled();
  await clock.advance(WARNING_DELAY_MS / 2);
  expect(warn).toHaveBeenCalledOnce();
});
