// Bugs that have occurred in real Raft implementations and preempting schedulers. A mutant's id starts with the number
// of the bug that it injects.

export const BUGS = {
  1: "entries of earlier terms are committed by counting replicas",
  2: "the term and vote do not survive a restart",
  3: "a response is sent before the state it depends on is durable",
  4: "two membership changes overlap, creating disjoint majorities",
  5: "a new leader serves reads before it has committed an entry of its own term",
  6: "responses to one read's round confirm another read",
  7: "a leader serves reads on an expired lease",
  8: "a follower commits past the entries known to match the leader's",
  9: "a follower keeps entries that contradict the leader's",
  10: "committed entries are truncated",
  11: "an installed snapshot drops newer entries, or keeps contradicting ones",
  12: "an installed snapshot leaves an older membership in effect",
  13: "pre-votes change votes, count as votes, or deadlock on terms",
  14: "pre-vote and check-quorum together lock out a member or prevent an election",
  15: "election timeouts are not randomized, so votes split forever",
  16: "a repeated vote request is rejected",
  17: "a torn or zeroed tail is mistaken for corruption, or corruption for entries",
  18: "a failed fsync is retried",
  19: "after a failed write an index and term are used again with other content",
  20: "a leader with a stalled disk keeps sending heartbeats",
  21: "a full disk corrupts the log",
  22: "a request that a client retries after a leader change is applied twice",
  23: "a non-voting leader counts itself, or a member that is being removed does not campaign",
  24: "writes race with a leadership transfer",
  25: "the same log gives two members different states",
  26: "entries, messages or uncommitted data grow without a limit",
  27: "tasks are preempted for work that has meanwhile started or still would not fit",
  28: "the freed resources go back to the victims",
  29: "two roles preempt each other forever",
  30: "a guarantee is never reclaimed although victims exist",
  31: "a leader change causes a second round of victims",
  32: "preemption takes a role below its guarantee or a group below its minimum",
} as const;

export type BugNumber = keyof typeof BUGS;
