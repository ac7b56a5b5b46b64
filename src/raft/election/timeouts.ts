// Randomized election timeouts, which make repeated split votes unlikely (Raft paper, section 5.2).
import type { MemberId } from "../../kernel/ids.ts";
import type { Random } from "../../kernel/ports.ts";
import { between } from "../../kernel/random.ts";
import type { CoreTuning } from "../limits.ts";
import { isSoleVoter } from "../membership/membership.ts";
import type { Membership } from "../types.ts";

/** Returns ticks. A sole voter cannot disrupt anyone, so it campaigns on its first tick. */
export function randomElectionTimeout(
  tuning: CoreTuning,
  membership: Membership,
  self: MemberId,
  random: Random,
): number {
  if (isSoleVoter(membership, self)) return 1;
  return between(random, tuning.electionMinTicks, tuning.electionMaxTicks);
}
