// Random steps for a small cluster: lost, reordered and duplicated messages, crashes and snapshots. Optionally also
// membership changes and loss of durable data.
import { below, chance, pick, type seededRandom } from "../../../../src/kernel/random.ts";
import type { MembershipChange } from "../../../../src/raft/types.ts";
import { applyWrite, bytes, type CoreCluster, type Member, memberId, numberOf } from "./core-cluster.ts";
import type { Invariants } from "./invariants.ts";

type Random = ReturnType<typeof seededRandom>;

export interface FaultOptions {
  /** Enables membership changes, using at most this many member names. */
  readonly names?: number;
  /** Wipes or corrupts disks, never more at once than the cluster must tolerate. */
  readonly losses?: boolean;
  /** Corrupts any number of logs. Each member knows its last entry. */
  readonly rot?: boolean;
  /** All members tick together. */
  readonly oneClock?: boolean;
  /** Partitions one member at a time, and sends it reads. */
  readonly partitions?: boolean;
}

export function randomStep(
  cluster: CoreCluster,
  invariants: Invariants,
  faults: FaultOptions,
  random: Random,
  i: number,
): void {
  const number = numberOf(pick(random, [...cluster.members.keys()]));
  const roll = below(random, 1000);
  if (faults.names !== undefined && chance(random, 0.02))
    changeMembership(cluster, faults.names, faults, random);
  if (faults.losses === true && chance(random, 0.003)) loseData(cluster, cluster.member(number), random);
  if (faults.partitions === true) partition(cluster, invariants, random, i);
  if (faults.rot === true && chance(random, 0.002)) corruptLog(cluster, cluster.member(number), random);
  const member = cluster.member(number);
  if (!member.up) {
    if (roll < 30) cluster.restart(number);
    return;
  }
  if (roll < 90) advanceTime(cluster, number, faults, random);
  else if (roll < 740) deliverSome(cluster, random);
  else if (roll < 880) cluster.persist(number, 1 + below(random, 3));
  else if (roll < 940) cluster.propose(number, `p${i}`);
  else if (roll < 955) read(cluster, invariants, number, i);
  else if (roll < 965) snapshotSomewhere(cluster, member, random);
  else if (roll < 968) crash(cluster, member, random);
  else if (roll < 970) cluster.input(number, { kind: "transfer", to: null });
  else if (roll < 971) cluster.drop((message) => message.to === member.id);
  else if (roll < 974) reportConnectionEvent(cluster, member, random);
}

/** Restarts all members and runs without faults until the cluster is stable. */
export function stabilize(cluster: CoreCluster): void {
  cluster.isolated = null;
  for (const member of cluster.members.values()) if (!member.up) cluster.restart(numberOf(member.id));
  cluster.autoPersist = true;
  for (const member of cluster.members.values()) cluster.persist(numberOf(member.id));
  runTicks(cluster, 200);
}

export function runTicks(cluster: CoreCluster, ticks: number): void {
  for (let i = 0; i < ticks; i++) {
    for (const id of cluster.members.keys()) cluster.tick(numberOf(id));
    cluster.settle();
  }
}

function advanceTime(cluster: CoreCluster, number: number, faults: FaultOptions, random: Random): void {
  if (faults.oneClock !== true) {
    cluster.tick(number, chance(random, 0.03) ? 25 : 1);
    return;
  }
  for (const { id, up } of cluster.members.values()) if (up) cluster.tick(numberOf(id));
}

/** Prefers leaders, because a stale leader is the one that could serve stale reads. */
function partition(cluster: CoreCluster, invariants: Invariants, random: Random, i: number): void {
  const { isolated } = cluster;
  if (isolated !== null) {
    if (chance(random, 0.03) && cluster.member(numberOf(isolated)).up) {
      read(cluster, invariants, numberOf(isolated), 1_000_000 + i);
    }
    if (chance(random, 0.002)) cluster.isolated = null;
  } else if (chance(random, 0.004)) {
    const leader = [...cluster.members.values()].find(({ core }) => core.role.kind === "leader");
    cluster.isolated = leader?.id ?? null;
  }
}

function read(cluster: CoreCluster, invariants: Invariants, number: number, id: number): void {
  invariants.startRead(id);
  cluster.input(number, { kind: "read-index", ids: [id] });
}

function deliverSome(cluster: CoreCluster, random: Random): void {
  for (let count = 1 + below(random, 4); count > 0; count--) deliver(cluster, random);
}

function deliver(cluster: CoreCluster, random: Random): void {
  if (cluster.network.length === 0) return;
  const inOrder = chance(random, 0.8);
  const at = inOrder ? 0 : below(random, cluster.network.length);
  const message = cluster.network[at];
  if (message === undefined) return;
  const twice = chance(random, 0.03);
  if (!twice) cluster.network.splice(at, 1);
  if (!chance(random, 0.04)) cluster.deliver(message);
}

function crash(cluster: CoreCluster, member: Member, random: Random): void {
  // A prefix of the pending writes may have reached the disk unreported.
  for (const write of member.writes.splice(0, below(random, member.writes.length + 1))) {
    applyWrite(member.disk, write);
  }
  cluster.crash(numberOf(member.id));
}

function snapshotSomewhere(cluster: CoreCluster, member: Member, random: Random): void {
  const covered = Math.max(member.disk.snapshot?.index ?? 0, member.core.log.baseIndex);
  if (member.appliedTo <= covered) return;
  const index = covered + 1 + below(random, member.appliedTo - covered);
  const compactTo = Math.max(member.core.log.baseIndex, index - below(random, 4));
  cluster.snapshot(numberOf(member.id), index, compactTo);
}

/** Reports connection events like the driver. Only a dead process is reported as gone. */
function reportConnectionEvent(cluster: CoreCluster, member: Member, random: Random): void {
  const number = numberOf(member.id);
  const other = pick(random, [...cluster.members.values()]);
  if (other === member) return;
  if (other.up) cluster.input(number, { kind: "unreachable", member: other.id });
  else cluster.input(number, { kind: "leader-gone", member: other.id });
}

function changeMembership(cluster: CoreCluster, names: number, faults: FaultOptions, random: Random): void {
  const leaders = [...cluster.members.values()].filter(({ core, up }) => up && core.role.kind === "leader");
  const member = leaders[below(random, leaders.length + 1)];
  if (member === undefined) return;
  const number = 1 + below(random, Math.min(names, cluster.members.size + 1));
  const id = memberId(number);
  if (!cluster.members.has(id)) cluster.join(number);
  const contact = { raftAddress: `${id}:1`, apiAddress: `${id}:2` };
  const { voters, learners } = member.core.membership;
  const kind = learners.includes(id) ? pick(random, ["promote", "promote", "remove"] as const) : "remove";
  // A name that was removed is not used again.
  const fresh = cluster.member(number).outputs.length === 0;
  const request: MembershipChange = fresh ? { kind: "add-learner", id, contact } : { kind, id };
  if (request.kind === "remove" && voters.length <= (faults.losses === true ? 3 : 2)) return;
  cluster.input(numberOf(member.id), { kind: "change-membership", change: request });
}

/** Causes data loss on a member, unless that would affect a majority of any active configuration. */
function loseData(cluster: CoreCluster, victim: Member, random: Random): void {
  const all = [...cluster.members.values()];
  const affected = new Set([...all.filter(hasLostData), victim].map(({ id }) => id));
  for (const { core } of all) {
    for (const { membership } of core.configurations) {
      for (const voters of [membership.voters, membership.outgoing]) {
        if (voters.length > 0 && voters.filter((id) => affected.has(id)).length * 2 >= voters.length) return;
      }
    }
  }
  const number = numberOf(victim.id);
  const { entries } = victim.disk;
  if (chance(random, 0.5)) cluster.wipe(number);
  else if (entries.length > 0) cluster.corrupt(number, pick(random, entries).index);
}

function corruptLog(cluster: CoreCluster, { id, disk }: Member, random: Random): void {
  if (disk.entries.length > 0) cluster.corrupt(numberOf(id), pick(random, disk.entries).index, true);
}

function hasLostData({ core, disk }: Member): boolean {
  return core.healing !== null || disk.hardState.healing;
}

export function proposeAnywhere(cluster: CoreCluster, payload: string): Member | undefined {
  const leader = [...cluster.members.values()].find(({ core }) => core.role.kind === "leader");
  if (leader !== undefined)
    cluster.input(numberOf(leader.id), { kind: "propose", payloads: [bytes(payload)] });
  return leader;
}
