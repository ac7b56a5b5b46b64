// The disk rollback fault: takes images of the members' disks throughout a run and restores one member at a time from
// an image. It stays within the guarantees of docs/internals/safety.md: the other voters have every entry that the member
// acknowledged, and a leader in the member's term or a later one.
import type { Random } from "../../src/kernel/ports.ts";
import { below, chance, pick, seededRandom } from "../../src/kernel/random.ts";
import type { RaftStatus } from "../../src/raft/index.ts";
import type { Machine, MachineEnvironment } from "../../src/testkit/machines/machine.ts";
import type { EventLoop, Incarnation } from "../../src/testkit/virtual/event-loop.ts";
import type { DiskImage } from "../../src/testkit/virtual/sim-disk.ts";
import type { Trace } from "../../src/testkit/virtual/trace.ts";

const POLL_MS = 20;
/** Mean intervals between two images of a member. */
const IMAGE_EVERY_MS = 2_000;
const DIVERGING_IMAGE_EVERY_MS = 40;
/** Per member. Beyond this, a new image replaces a random one. */
const IMAGES_MAX = 6;

interface Image {
  readonly files: DiskImage;
  readonly status: RaftStatus;
}

interface Choice<Member> {
  readonly member: Member;
  readonly image: Image;
  readonly hidesLoss: boolean;
}

export interface DiskRollbackOptions<Member> {
  readonly seed: string;
  readonly loop: EventLoop;
  readonly trace: Trace;
  readonly members: readonly Member[];
  /** Undefined while the member is down. */
  statusOf(member: Member): RaftStatus | undefined;
  onRepaired?(member: Member): void;
}

export class DiskRollback<Member extends Machine<MachineEnvironment>> {
  readonly #options: DiskRollbackOptions<Member>;
  readonly #random: Random;
  readonly #images = new Map<Member, Image[]>();
  #restored: { readonly member: Member; readonly lostUpTo: number } | null = null;

  constructor(options: DiskRollbackOptions<Member>) {
    this.#options = options;
    this.#random = seededRandom(`${options.seed} rollback`);
  }

  /** The member that was restored and has not caught up yet. */
  get unrepaired(): Member | null {
    return this.#restored?.member ?? null;
  }

  /**
   * Takes images for as long as `life` is alive.
   * @param injectFault injects the fault; called at the worst time, which a random schedule would rarely hit
   */
  start(life: Incarnation, injectFault: () => void): void {
    this.#options.loop.schedule(POLL_MS * 1_000, life, () => {
      this.#checkRepair();
      const statuses = this.#statuses();
      const leader = leaderOf(statuses);
      for (const [i, member] of this.#options.members.entries())
        this.#mayTakeImage(member, statuses[i], leader);
      if (leader !== undefined && this.#isWorstTime(leader) && chance(this.#random, 1 / 2)) injectFault();
      this.start(life, injectFault);
    });
  }

  /** Powers a member off and restores its disk. @returns null if no member can be restored now */
  inject(): Member | null {
    const leader = leaderOf(this.#statuses());
    const choices = leader === undefined ? [] : this.#choices(leader);
    if (leader === undefined || choices.length === 0) return null;
    const worst = choices.filter(({ hidesLoss }) => hidesLoss);
    const { member, image } = pick(this.#random, worst.length > 0 ? worst : choices);
    member.losePower();
    member.disk.restore(image.files);
    member.hadDiskFailure = true;
    this.#options.trace.line(member.name, `disk rolled back to entry ${image.status.last}`);
    this.#restored = { member, lostUpTo: leader.last };
    return member;
  }

  #statuses(): readonly (RaftStatus | undefined)[] {
    return this.#options.members.map((member) => this.#options.statusOf(member));
  }

  /** Lists the choices only if an image hides a loss, which is rare, because this runs at every poll. */
  #isWorstTime(leader: RaftStatus): boolean {
    for (const images of this.#images.values()) {
      if (images.some(({ status }) => hidesLoss(leader, status)))
        return this.#choices(leader).some((choice) => choice.hidesLoss);
    }
    return false;
  }

  #choices(leader: RaftStatus): readonly Choice<Member>[] {
    if (this.#restored !== null) return [];
    return [...this.#images].flatMap(([member, images]) => {
      const now = this.#options.statusOf(member);
      if (now === undefined) return [];
      return images
        .filter(({ status }) => isCovered(leader, now, status))
        .map((image) => ({ member, image, hidesLoss: hidesLoss(leader, image.status) }));
    });
  }

  #mayTakeImage(member: Member, status: RaftStatus | undefined, leader: RaftStatus | undefined): void {
    if (status === undefined) return;
    const images = this.#images.get(member) ?? [];
    const isNew = !images.some(
      (image) => image.status.term === status.term && image.status.last === status.last,
    );
    // A later leader may overwrite these entries.
    const mayDiverge = status.durable > status.commit && (leader === undefined || leader.term > status.term);
    if (!isNew || !chance(this.#random, POLL_MS / (mayDiverge ? DIVERGING_IMAGE_EVERY_MS : IMAGE_EVERY_MS)))
      return;
    const files = member.disk.image();
    this.#images.set(member, images);
    images[images.length < IMAGES_MAX ? images.length : below(this.#random, IMAGES_MAX)] = { files, status };
  }

  #checkRepair(): void {
    if (this.#restored === null) return;
    const { member, lostUpTo } = this.#restored;
    const status = this.#options.statusOf(member);
    if (status?.healing !== null || Math.min(status.commit, status.durable) < lostUpTo) return;
    this.#restored = null;
    this.#options.onRepaired?.(member);
  }
}

/** The ready leader with the highest term. */
function leaderOf(statuses: readonly (RaftStatus | undefined)[]): RaftStatus | undefined {
  let leader: RaftStatus | undefined;
  for (const status of statuses)
    if (status?.ready === true && (leader === undefined || status.term > leader.term)) leader = status;
  return leader;
}

/**
 * True if the image is from an earlier term but its log is as long as the prefix that the member acknowledged in this
 * term.
 */
function hidesLoss(leader: RaftStatus, image: RaftStatus): boolean {
  if (image.term >= leader.term) return false;
  const match = leader.followers.find(({ id }) => id === image.self)?.match ?? 0;
  return image.commit < match && match <= image.durable;
}

/** True if a majority without the member has all of its log, in both the current membership and the image's. */
function isCovered(leader: RaftStatus, member: RaftStatus, image: RaftStatus): boolean {
  if (leader.self === member.self || leader.term < member.term) return false;
  const needed = Math.max(member.last, leader.commit);
  const holders = leader.followers.filter(({ id, match }) => id !== member.self && match >= needed);
  const ids = new Set(holders.map(({ id }) => id));
  if (leader.durable >= needed) ids.add(leader.self);
  return [leader.membership, image.membership]
    .flatMap(({ voters, outgoing }) => [voters, outgoing])
    .every((voters) => voters.length === 0 || 2 * voters.filter((id) => ids.has(id)).length > voters.length);
}
