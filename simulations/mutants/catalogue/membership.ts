// Bugs of membership changes.
import { type Mutant, often } from "../mutant.ts";

type Likely = NonNullable<Mutant["likely"]>;

const changesOften: Likely = ({ faultEveryMs }) => often(faultEveryMs["member-removed"]);

export const MEMBERSHIP_MUTANTS: readonly Mutant[] = [
  {
    id: "4a",
    why: "In a joint configuration, a majority of the new voters is enough to commit.",
    edits: [
      {
        file: "src/raft/membership/membership.ts",
        old: "return Math.min(incoming, majorityValue(membership.outgoing, reached));",
        new: "return incoming;",
      },
    ],
    world: "raft",
    likely: changesOften,
    seed: 32,
    ticks: 3_000,
  },
  {
    id: "4b",
    why: "A leader changes the membership before its no-op and the previous change are committed.",
    edits: [
      {
        file: "src/raft/membership/pending-membership-change.ts",
        old: 'if (this.pending !== null) return Promise.reject(new MembershipError("busy"));',
        new: "",
      },
      {
        file: "src/raft/membership/changes.ts",
        old: "state.commit >= leader.termStart && !hasUncommittedConfiguration(state) && !isJoint(state.membership)",
        new: "!isJoint(state.membership)",
      },
      {
        file: "src/raft/membership/changes.ts",
        old: "if (state.commit < leader.termStart || hasUncommittedConfiguration(state)) return;",
        new: "",
      },
    ],
    world: "raft",
    likely: ({ leaderBias, cutMs, faultEveryMs }) =>
      leaderBias > 0 &&
      cutMs.high >= 3_000 &&
      faultEveryMs["member-removed"] === 700 &&
      often(faultEveryMs.isolated, faultEveryMs.split),
    seed: 3103,
    ticks: 3_000,
  },
  {
    id: "12a",
    why: "A member that installs a snapshot ignores the snapshot's membership.",
    edits: [
      {
        file: "src/raft/replication/durability.ts",
        old: "setConfigurations(state, [{ index: meta.index, membership: meta.membership }]);",
        new: "setConfigurations(state, [{ index: meta.index, membership: state.membership }]);",
      },
    ],
    world: "raft",
    likely: (options) => changesOften(options) && options.snapshotEvery <= 50,
    seed: 17,
    ticks: 3_000,
  },
  {
    id: "12b",
    why: "A member that starts from a snapshot uses its configured membership.",
    edits: [
      {
        file: "src/raft/state.ts",
        old: "membership: snapshot?.membership ?? options.membership,",
        new: "membership: options.membership,",
      },
    ],
    world: "raft",
    likely: (options) => changesOften(options) && options.snapshotEvery <= 50,
    seed: 17,
    ticks: 3_000,
  },
  {
    id: "23a",
    why: "A removed leader counts itself toward the quorum.",
    edits: [
      {
        file: "src/raft/replication/leader.ts",
        old: "const quorumIndex = quorumValue(state.membership, (member) =>",
        new: "const { voters } = state.membership; const quorumIndex = quorumValue({ ...state.membership, voters: [...new Set([...voters, state.self])] }, (member) =>",
      },
    ],
    world: "raft",
    likely: (options) => changesOften(options) && options.leaderBias > 0,
    seed: 25,
    ticks: 3_000,
  },
  {
    id: "23b",
    why: "A member whose removal is uncommitted does not campaign, which can leave no electable member.",
    edits: [
      {
        file: "src/raft/election/election.ts",
        old: "return before !== null && isVoter(before, state.self);",
        new: "return false;",
      },
    ],
    world: "raft",
    likely: ({ members, faultEveryMs }) => members === 3 && often(faultEveryMs["member-removed"]),
    seed: 2785,
    ticks: 1_000,
  },
];
