// Runs the queue world with fixed seeds. `npm run sim:mutants` shows that its checkers detect bugs.
import { expect, test } from "vitest";
import { QUEUE_TICKS, queueSwarm } from "./options.ts";
import { QueueWorld } from "./world.ts";

test.each(["4", "326", "362"])(
  "seed %s holds resources and preempts tasks across leader changes, and passes",
  async (seed) => {
    const { failure, counts } = await new QueueWorld(queueSwarm(seed, QUEUE_TICKS)).run();
    expect(failure, `npm run sim -- --world queue --seed ${seed}`).toBeNull();
    expect(Math.min(counts.held ?? 0, counts.preempted ?? 0, (counts.terms ?? 0) - 1)).toBeGreaterThan(0);
  },
);
