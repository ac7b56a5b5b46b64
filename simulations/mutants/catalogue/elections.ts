// Election bugs.
import { hasFixedMembers } from "../../worlds/raft/options.ts";
import { type Mutant, often } from "../mutant.ts";

export const ELECTION_MUTANTS: readonly Mutant[] = [
  {
    id: "2a",
    why: "Term and vote are never written to disk.",
    edits: [
      {
        file: "src/raft/replication/durability.ts",
        old: "hardState: changed ? hardState : null",
        new: "hardState: null",
      },
    ],
    world: "raft",
    likely: ({ voterCrashProbability, faultEveryMs: { isolated, split, killed } }) =>
      voterCrashProbability > 0 && often(isolated, split, killed),
    seed: 21,
    ticks: 3_000,
  },
  {
    id: "2b",
    why: "The vote is persisted but not restored at startup.",
    edits: [
      { file: "src/raft/state.ts", old: "votedFor: hardState.votedFor,", new: "votedFor: null," },
      {
        file: "src/log/log.ts",
        old: 'assert(next.votedFor === votedFor, "the vote',
        new: 'assert(true, "the vote',
      },
    ],
    world: "raft",
    likely: ({ voterCrashProbability, faultEveryMs: { isolated, split, killed } }) =>
      voterCrashProbability > 0 && often(isolated, split, killed),
    seed: 16,
    ticks: 3_000,
  },
  {
    id: "3a",
    why: "Votes and acknowledgments are sent before they are durable.",
    edits: [
      {
        file: "src/raft/replication/durability.ts",
        old: "withheld.push({ afterWrite: THIS_STEP, message });",
        new: "withheld.push({ afterWrite: 0, message });",
      },
    ],
    world: "raft",
    seed: 1,
    ticks: 3_000,
  },
  {
    id: "13a",
    why: "Starting a pre-vote clears the vote of the current term.",
    edits: [
      {
        file: "src/raft/election/election.ts",
        old: "export function becomePreCandidate(state: RaftState, out: Output): void {",
        new: "export function becomePreCandidate(state: RaftState, out: Output): void { state.votedFor = null;",
      },
      {
        file: "src/log/log.ts",
        old: 'assert(next.votedFor === votedFor, "the vote',
        new: 'assert(true, "the vote',
      },
    ],
    world: "raft",
    likely: ({ latencyUs, faultEveryMs: { isolated, split } }) =>
      latencyUs.high >= 10_000 && often(isolated, split),
    seed: 27,
    ticks: 3_000,
  },
  {
    id: "13b",
    why: "Granted pre-votes count as votes.",
    edits: [
      {
        file: "src/raft/election/election.ts",
        old: 'state.role = { kind: "candidate", votes: new Map()',
        new: 'state.role = { kind: "candidate", votes: "votes" in state.role ? state.role.votes : new Map()',
      },
    ],
    world: "raft",
    seed: 1,
    ticks: 3_000,
  },
  {
    id: "13c",
    why: "Pre-votes from a lower term get no response, although that member may have the only up-to-date log.",
    edits: [
      {
        file: "src/raft/core.ts",
        old: 'if (message.kind === "pre-vote") {',
        new: 'if (message.kind === "pre-vote" && message.term < state.term) return;\n  if (message.kind === "pre-vote") {',
      },
    ],
    world: "raft",
    likely: (options) =>
      options.members === 3 &&
      hasFixedMembers(options) &&
      often(options.faultEveryMs.isolated, options.faultEveryMs.split),
    seed: 1049,
    ticks: 500,
  },
  {
    id: "14a",
    why: "A member with a higher term does not respond to the leader, which rejects its pre-votes, so it never rejoins.",
    edits: [
      {
        file: "src/raft/core.ts",
        old: "if (isFromLeader) out.messages.push(",
        new: "if (isFromLeader && term < 0) out.messages.push(",
      },
    ],
    world: "raft",
    likely: ({ cutMs, disk, faultEveryMs: { isolated, split } }) =>
      cutMs.high <= 500 && disk.syncLatencyMs.high >= 60 && often(isolated, split),
    seed: 20908,
    ticks: 500,
  },
  {
    id: "14b",
    why: "Without check-quorum, a partitioned leader does not step down and keeps its clients.",
    edits: [
      {
        file: "src/raft/replication/leader.ts",
        old: "if (stalled || lacksQuorum(state, leader)) {",
        new: "if (stalled) {",
      },
    ],
    world: "raft",
    likely: ({ leaderBias, cutMs, faultEveryMs: { isolated, split } }) =>
      leaderBias > 0 && cutMs.high >= 3_000 && often(isolated, split),
    seed: 531,
    ticks: 2_000,
  },
  {
    id: "15a",
    why: "The election timeout is a constant, so votes split repeatedly.",
    edits: [
      {
        file: "src/raft/election/timeouts.ts",
        old: "return between(random, tuning.electionMinTicks, tuning.electionMaxTicks);",
        new: "return tuning.electionMinTicks;",
      },
    ],
    world: "raft",
    likely: hasFixedMembers,
    seed: 3,
    ticks: 300,
  },
  {
    id: "16a",
    why: "A member rejects a repeated request from the candidate that it voted for.",
    edits: [
      {
        file: "src/raft/election/election.ts",
        old: "(isUndecided || state.votedFor === message.from)",
        new: "isUndecided",
      },
    ],
    world: "raft",
    likely: ({ disk, raft }) => disk.syncLatencyMs.low >= 90 && raft.heartbeatMs === 50,
    seed: 9,
    ticks: 300,
  },
  {
    id: "20a",
    why: "A leader with a stalled disk does not step down, so writes stop.",
    edits: [
      {
        file: "src/raft/replication/leader.ts",
        old: "const stalled = isStalled(state, state.tuning.storageStallTicks);",
        new: "const stalled = false;",
      },
    ],
    world: "raft",
    likely: hasFixedMembers,
    seed: 77,
    ticks: 300,
  },
];
