// Replication and commit bugs.
import { canExposeStaleReads, type Edit, type Mutant, often } from "../mutant.ts";

/** The follower trusts any heartbeat's commit index if its log is long enough. */
const TRUSTS_HEARTBEATS: readonly Edit[] = [
  {
    file: "src/raft/repair/disk-rollback.ts",
    old: "if (lastTerm(log) === term) return lastIndex(log);",
    new: "if (lastTerm(log) <= term) return lastIndex(log);",
  },
];

export const REPLICATION_MUTANTS: readonly Mutant[] = [
  {
    id: "1a",
    why: "Entries of earlier terms are committed by counting replicas (Raft paper, figure 8).",
    edits: [
      {
        file: "src/raft/replication/leader.ts",
        old: "quorumIndex <= state.commit || termAt(state.log, quorumIndex) !== state.term",
        new: "quorumIndex <= state.commit",
      },
    ],
    world: "raft",
    likely: ({ raft, newLeaderFaultProbability, faultEveryMs: { killed, isolated } }) =>
      raft.messageBytesMax === 1 && newLeaderFaultProbability > 0 && often(killed, isolated),
    seed: 4,
    ticks: 1_500,
  },
  {
    id: "5a",
    why: "A new leader serves reads before it has committed an entry of its own term.",
    edits: [
      {
        file: "src/raft/replication/read-index.ts",
        old: "if (state.commit < leader.termStart) leader.earlyReads.push(id);",
        new: "if (state.commit < 0) leader.earlyReads.push(id);",
      },
    ],
    world: "raft",
    likely: ({ newLeaderFaultProbability, client }) =>
      newLeaderFaultProbability > 0 && client.thinkMs.high <= 100,
    seed: 70,
    ticks: 3_000,
  },
  {
    id: "6a",
    why: "Round numbers are reused, so a response for one read confirms a later one.",
    edits: [
      {
        file: "src/raft/replication/read-index.ts",
        old: "leader.round++;",
        new: "leader.round = Math.max(1, leader.round);",
      },
    ],
    world: "raft",
    likely: canExposeStaleReads,
    seed: 1_759,
    ticks: 3_000,
  },
  {
    id: "8a",
    why: "Heartbeats carry the leader's commit index to followers whose logs may differ below it.",
    edits: [
      {
        file: "src/raft/replication/sending.ts",
        old: "const commit = asIndex(Math.min(state.commit, progress.confirmed));",
        new: "const commit = state.commit;",
      },
      ...TRUSTS_HEARTBEATS,
    ],
    world: "raft",
    seed: 24,
    ticks: 3_000,
  },
  {
    id: "8b",
    why: "Leader and follower trust the match index after the follower's disk was rolled back to uncommitted entries.",
    edits: [
      ...TRUSTS_HEARTBEATS,
      {
        file: "src/raft/repair/disk-rollback.ts",
        old: "if (progress !== undefined) progress.confirmed = asIndex(0);",
        new: "",
      },
      {
        file: "src/raft/replication/leader.ts",
        old: "resetProgress(progress, asIndex(Math.max(below, 0) + 1));",
        new: "progress.match = progress.confirmed = message.hintIndex; becomeProbe(progress, asIndex(message.hintIndex + 1), false);",
      },
    ],
    world: "raft",
    likely: ({ leaderBias, raft, client, faultEveryMs }) =>
      leaderBias > 0 &&
      raft.messageBytesMax === 1 &&
      client.clients >= 4 &&
      faultEveryMs["disk-rolled-back"] !== undefined &&
      often(faultEveryMs.isolated),
    seed: 2352,
    ticks: 1_500,
  },
  {
    id: "9a",
    why: "A follower keeps the suffix that conflicts with what the leader sends.",
    edits: [
      {
        file: "src/raft/replication/entry-log.ts",
        old: "if (termAt(log, entry.index) !== entry.term) return position;",
        new: "if (termAt(log, entry.index) === undefined) return position;",
      },
    ],
    world: "raft",
    seed: 3,
    ticks: 3_000,
  },
  {
    id: "10a",
    why: "A reordered append truncates entries that were acknowledged since.",
    edits: [
      {
        file: "src/raft/replication/follower.ts",
        old: "const position = firstDifference(state.log, entries);",
        new: "const position = firstDifference(state.log, entries) * 0;",
      },
    ],
    world: "raft",
    likely: ({ faultEveryMs }) =>
      often(faultEveryMs["connection-broken"]) || often(faultEveryMs["path-slow"]),
    seed: 2980,
    ticks: 3_000,
  },
  {
    id: "11a",
    why: "A snapshot replaces the whole log, so later entries are lost at the next start.",
    edits: [
      {
        file: "src/raft/state.ts",
        old: "const rest = entries.filter((entry) => entry.index > base.baseIndex);",
        new: "const rest = snapshot === null ? entries : [];",
      },
    ],
    world: "raft",
    likely: ({ snapshotEvery, faultEveryMs }) =>
      snapshotEvery <= 50 && often(faultEveryMs.killed, faultEveryMs["power-lost"]),
    seed: 24,
    ticks: 3_000,
  },
  {
    id: "11b",
    why: "An installed snapshot keeps a log that conflicts with it.",
    edits: [
      {
        file: "src/raft/snapshots/snapshots.ts",
        old: "  if (meta.index <= state.commit || termAt(state.log, meta.index) === meta.term) {\n    advanceCommit(state, meta.index);\n  } else {",
        new: "  if (termAt(state.log, meta.index) !== undefined) {\n    advanceCommit(state, meta.index);\n  } else {",
      },
      {
        file: "src/raft/snapshots/snapshots.ts",
        old: "  if (meta.index <= state.commit || termAt(state.log, meta.index) === meta.term) {\n    advanceCommit(state, meta.index);\n    abortReceive",
        new: "  if (meta.index <= state.commit) {\n    advanceCommit(state, meta.index);\n    abortReceive",
      },
    ],
    world: "raft",
    likely: ({ snapshotEvery, raft, leaderBias, faultEveryMs: { isolated, split } }) =>
      snapshotEvery <= 50 && raft.trailingEntriesMax === 0 && leaderBias > 0 && often(isolated, split),
    seed: 7927,
    ticks: 1_500,
  },
  {
    id: "24a",
    why: "Proposals accepted in the same tick as a transfer get an index and are then rejected.",
    edits: [
      {
        file: "src/raft/node/node.ts",
        old: 'this.proposals.flush(true);\n    this.feed({ kind: "transfer", to });',
        new: 'this.feed({ kind: "transfer", to });',
      },
    ],
    world: "raft",
    likely: ({ client, disk, faultEveryMs: { transfer, stopped } }) =>
      client.clients > 10 && disk.syncLatencyMs.high >= 60 && often(transfer, stopped),
    seed: 1126,
    ticks: 3_000,
  },
  {
    id: "26a",
    why: "An append carries all missing entries in one message, however large.",
    edits: [
      {
        file: "src/raft/replication/entry-log.ts",
        old: "if (bytes > bytesMax && end > start) break;",
        new: "",
      },
    ],
    world: "raft",
    seed: 24,
    ticks: 3_000,
  },
  {
    id: "26b",
    why: "A leader without a quorum accepts writes without a limit.",
    edits: [
      { file: "src/raft/node/node.ts", old: "< this.tuning.uncommittedBytesMax;", new: ">= 0;" },
      {
        file: "src/raft/replication/leader.ts",
        old: "leader.uncommittedBytes >= state.tuning.uncommittedBytesMax",
        new: "leader.uncommittedBytes < 0",
      },
    ],
    world: "raft",
    likely: ({ client, raft }) => raft.uncommittedBytesMax === 2_000 && client.payloadBytes.high > 20,
    seed: 15,
    ticks: 3_000,
  },
];
