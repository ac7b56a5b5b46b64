// A pipeline with a real replica and an in-memory log. The test decides when entries commit.
import { asId, asIndex, asTerm, type LogIndex } from "../../../../src/kernel/ids.ts";
import { Pipeline, type PipelineOptions } from "../../../../src/master/leader/pipeline.ts";
import { createReplica, type Replica } from "../../../../src/master/replica.ts";
import type { Outcome } from "../../../../src/master/types.ts";
import type { Command } from "../../../../src/state/commands.ts";
import { decide } from "../../../../src/state/decide.ts";
import type { Effect } from "../../../../src/state/effects.ts";
import { digest } from "../../../../src/state/snapshot.ts";
import { VirtualClock } from "../../raft/support/virtual-clock.ts";
import { frameworkSpec, settings } from "../../state/support/cluster.ts";

export class PipelineRig {
  readonly clock = new VirtualClock();
  readonly replica: Replica = createReplica(this.clock, () => undefined);
  /** Payloads in index order, starting at 1. */
  readonly log: Uint8Array[] = [];
  /** The state digest at each entry, taken when it was proposed. */
  readonly digests: string[] = [];
  /** Effects and outcomes in order, labeled by command. */
  readonly out: string[] = [];
  readonly effects: Effect[] = [];
  readonly failures: unknown[] = [];
  readonly pipeline: Pipeline;
  /** The result of `acceptsProposals`. */
  accepts = true;
  /** Makes `propose` return null. */
  rejectsProposals = false;

  constructor(options: Partial<PipelineOptions> = {}) {
    this.pipeline = new Pipeline({
      replica: this.replica,
      clock: this.clock,
      entryBytesMax: 1 << 20,
      bytesInFlightMax: 1 << 23,
      context: (now, wall) => ({ now, wall, settings, newClusterId: asId("cluster") }),
      decide,
      acceptsProposals: () => this.accepts,
      propose: (payload) => this.propose(payload),
      onProposed: () => void this.digests.push(digest(this.replica.state())),
      deliver: (effect) => {
        this.effects.push(effect);
        this.out.push(effect.to);
      },
      onFailure: (error) => void this.failures.push(error),
      ...options,
    });
  }

  submit(name: string, command: Command): void {
    this.pipeline.submit(command, (outcome) => void this.out.push(`${name} ${outcome.kind}`));
  }

  outcomeOf(command: Command): Promise<Outcome> {
    return new Promise((resolve) => this.pipeline.submit(command, resolve));
  }

  /** Lets the pipeline decide everything that it can. */
  async flush(): Promise<void> {
    await this.clock.advance(1);
  }

  commit(index = this.log.length): void {
    this.pipeline.onCommitted(asIndex(index));
  }

  /** A follower's digest at each entry of the log. */
  followersDigests(): string[] {
    const follower = createReplica(this.clock, () => undefined);
    return this.log.map((payload, i) => {
      follower.applyEntry(asIndex(i + 1), payload);
      return digest(follower.state());
    });
  }

  private propose(payload: Uint8Array): LogIndex | null {
    return this.rejectsProposals ? null : asIndex(this.log.push(payload));
  }
}

export const lead: Command = { kind: "lead", memberId: asId("m1"), term: asTerm(1) };

/** Creates a command whose event has about this many bytes. */
export function subscribe(stream: string, bytes = 0): Command {
  const wire = { name: "test", filling: "x".repeat(bytes) };
  return {
    kind: "subscribe",
    frameworkId: null,
    spec: frameworkSpec({ wire }),
    suppressedRoles: [],
    streamId: asId(stream),
  };
}

export function digestRecorded(index: number): Command {
  return { kind: "record-digest", index: asIndex(index), digest: "0" };
}
