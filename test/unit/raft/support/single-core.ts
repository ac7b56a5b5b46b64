// A single core with a given initial state, and builders for the messages that its peers would send.
import { asIndex, asTerm, type GroupId, type MemberId } from "../../../../src/kernel/ids.ts";
import { seededRandom } from "../../../../src/kernel/random.ts";
import { step } from "../../../../src/raft/core.ts";
import { emptyOutput, type Input, type Output } from "../../../../src/raft/io.ts";
import type { CoreTuning } from "../../../../src/raft/limits.ts";
import { votersOnly } from "../../../../src/raft/membership/membership.ts";
import type { Append, Message } from "../../../../src/raft/messages.ts";
import { createState, type RaftState } from "../../../../src/raft/state.ts";
import type { Entry, Membership, SnapshotMeta } from "../../../../src/raft/types.ts";
import { GROUP, memberId, TEST_TUNING } from "./core-cluster.ts";

export interface InitialState {
  readonly term?: number;
  readonly votedFor?: number;
  readonly entries?: readonly Entry[];
  readonly commit?: number;
  readonly members?: number;
  readonly membership?: Membership;
  readonly snapshot?: SnapshotMeta;
  readonly tuning?: Partial<CoreTuning>;
  readonly seed?: number;
  /** Start in log repair if the disk is empty, as a real member does. */
  readonly amnesiac?: boolean;
  /** The id in the group file. */
  readonly groupId?: GroupId;
}

export class SingleCore {
  readonly state: RaftState;
  /** The outputs since the last call of `step`, in order. */
  private outputs: Output[] = [];

  constructor(initial: InitialState = {}) {
    const members = Array.from({ length: initial.members ?? 3 }, (_, i) => memberId(i + 1));
    this.state = createState({
      self: memberId(1),
      membership: initial.membership ?? { ...votersOnly(members), groupId: GROUP },
      recovered: {
        hardState: {
          term: asTerm(initial.term ?? 0),
          votedFor: initial.votedFor === undefined ? null : memberId(initial.votedFor),
          healing: false,
        },
        snapshot: initial.snapshot,
        entries: initial.entries ?? [],
        groupId: initial.groupId,
      },
      tuning: { ...TEST_TUNING, ...initial.tuning },
      random: seededRandom(initial.seed ?? 1),
    });
    // By default an empty log does not count as data loss.
    if (initial.amnesiac !== true) this.state.healing = null;
    if (initial.commit !== undefined) this.state.commit = asIndex(initial.commit);
  }

  /**
   * Feeds inputs and makes every write durable immediately.
   * @returns the merged outputs
   */
  step(...inputs: readonly Input[]): Output {
    this.outputs = [];
    for (const input of inputs) {
      const output = this.stepWithoutPersisting(input);
      if (output.write !== null)
        this.stepWithoutPersisting({ kind: "persisted", write: output.write.number });
    }
    return mergeOutputs(this.outputs);
  }

  /** Feeds one input without making its write durable. */
  stepWithoutPersisting(input: Input): Output {
    const output = step(this.state, input);
    this.outputs.push(output);
    return output;
  }

  /** Makes all issued writes durable. */
  persist(): Output {
    return this.stepWithoutPersisting({ kind: "persisted", write: this.state.durability.lastWrite });
  }

  receive(message: Message): Output {
    return this.step({ kind: "message", message });
  }

  tick(count = 1): Output {
    return this.step(...Array.from({ length: count }, (): Input => ({ kind: "tick" })));
  }

  /** Ticks until the election timeout expires. */
  timeOut(): Output {
    return this.tick(this.state.timeout - this.state.elapsed);
  }

  /** Wins an election with the votes of members 2 and up. The no-op is durable only locally. */
  becomeLeader(): Output {
    this.timeOut();
    const voters = this.state.membership.voters.filter((id) => id !== this.state.self);
    const forTerm = asTerm(this.state.term + 1);
    for (const from of voters) {
      this.receive({
        kind: "pre-vote-reply",
        from,
        to: this.state.self,
        term: this.state.term,
        forTerm,
        granted: true,
        amnesia: false,
      });
    }
    const outputs: Output[] = [];
    for (const from of voters) {
      outputs.push(
        this.receive({
          kind: "vote-reply",
          from,
          to: this.state.self,
          term: this.state.term,
          granted: true,
          amnesia: false,
        }),
      );
    }
    if (this.state.role.kind !== "leader") throw new Error("not elected");
    return mergeOutputs(outputs);
  }
}

/** The envelope of a message from a peer to member 1. */
export function from(
  number: number,
  term: number,
): { from: MemberId; to: MemberId; term: ReturnType<typeof asTerm> } {
  return { from: memberId(number), to: memberId(1), term: asTerm(term) };
}

export function append(
  number: number,
  term: number,
  prev: readonly [index: number, term: number],
  entries: readonly Entry[] = [],
  commit = 0,
): Append {
  return {
    kind: "append",
    ...from(number, term),
    prevIndex: asIndex(prev[0]),
    prevTerm: asTerm(prev[1]),
    entries,
    commit: asIndex(commit),
  };
}

export function vote(number: number, term: number, last: readonly [index: number, term: number]): Message {
  return {
    kind: "vote",
    ...from(number, term),
    lastIndex: asIndex(last[0]),
    lastTerm: asTerm(last[1]),
    transfer: false,
  };
}

export function preVote(number: number, term: number, last: readonly [index: number, term: number]): Message {
  return {
    kind: "pre-vote",
    ...from(number, term),
    forTerm: asTerm(term + 1),
    lastIndex: asIndex(last[0]),
    lastTerm: asTerm(last[1]),
  };
}

export function accepted(number: number, term: number, match: number): Message {
  return { kind: "append-accepted", ...from(number, term), match: asIndex(match) };
}

export function heartbeat(number: number, term: number, commit = 0, round = 0): Message {
  return { kind: "heartbeat", ...from(number, term), commit: asIndex(commit), round };
}

export function heartbeatReply(number: number, term: number, round: number): Message {
  return { kind: "heartbeat-reply", ...from(number, term), round };
}

/** The messages of one kind. */
export function ofKind<Kind extends Message["kind"]>(
  output: Output,
  kind: Kind,
): Extract<Message, { kind: Kind }>[] {
  return output.messages.filter((message) => message.kind === kind) as Extract<Message, { kind: Kind }>[];
}

function mergeOutputs(outputs: readonly Output[]): Output {
  const all = emptyOutput();
  for (const output of outputs) {
    all.messages.push(...output.messages);
    all.reads.push(...output.reads);
    all.chunkRequests.push(...output.chunkRequests);
    all.receive.push(...output.receive);
    all.logEvents.push(...output.logEvents);
    all.committed = [...all.committed, ...output.committed];
    all.write = output.write ?? all.write;
    all.roleChange = output.roleChange ?? all.roleChange;
    all.proposal = output.proposal ?? all.proposal;
    all.change = output.change ?? all.change;
    all.changed = output.changed ?? all.changed;
    all.membership = output.membership ?? all.membership;
    all.restore = output.restore ?? all.restore;
    all.conflict = output.conflict ?? all.conflict;
  }
  return all;
}
