// Copies simulated volumes between machines. A pass takes time, and leaves a partial copy if it does not complete.
import type { CopyRequest, MovedVolume, VolumeTransfers } from "../../agents/volumes/moves/types.ts";
import type { Random } from "../../kernel/ports.ts";
import { between, chance } from "../../kernel/random.ts";
import type { EventLoop, Incarnation } from "./event-loop.ts";
import type { SimVolumes } from "./sim-volumes.ts";

const PASS_US = { low: 10_000, high: 3_000_000 } as const;
/** The contents of a volume during a pass. */
const PARTIAL = -1;

interface Shared {
  readonly life: Incarnation;
  readonly disk: SimVolumes;
  readonly volumes: readonly MovedVolume[];
}

export class SimTransfers {
  /** Probability that a pass fails. */
  failure = 0;
  readonly #loop: EventLoop;
  readonly #random: Random;
  readonly #shares = new Map<string, Shared>();
  #tickets = 0;

  constructor(loop: EventLoop, random: Random) {
    this.#loop = loop;
    this.#random = random;
  }

  mount(life: Incarnation, disk: SimVolumes): VolumeTransfers {
    return {
      share: (volumes) => {
        const ticket = `ticket-${++this.#tickets}`;
        this.#shares.set(ticket, { life, disk, volumes });
        return { ticket, revoke: () => void this.#shares.delete(ticket) };
      },
      receive:
        ({ copyId, path }) =>
        async (request) => {
          const contents = this.#read(request, copyId);
          disk.contents.set(path, PARTIAL);
          const delayUs = between(this.#random, PASS_US.low, PASS_US.high);
          await new Promise<void>((resolve) => void this.#loop.schedule(delayUs, life, resolve));
          this.#read(request, copyId);
          if (chance(this.#random, this.failure)) throw new Error("the simulation lets it fail");
          disk.contents.set(path, contents);
        },
    };
  }

  #read({ ticket, signal }: CopyRequest, copyId: string): number {
    const shared = this.#shares.get(ticket);
    const path = shared?.volumes.find((volume) => volume.copyId === copyId)?.path;
    if (signal.aborted || shared?.life.alive !== true || path === undefined)
      throw new Error("the connection to the source was closed");
    return shared.disk.contents.get(path) ?? 0;
  }
}
