// What the leader knows about the queue between two passes, and when it runs the next one. It is not replicated: a new leader
// starts with a review.
//
// A *review* orders the queue by the present usage, and gives each demand a full turn, which searches for victims and plans its
// hold over all agents. A demand that this search leaves blocked *rests* until the next review (../resting.ts). The passes in
// between give a full turn only to new or changed demand, and offer freed room to the resting demand that fits into it.
//
// A review follows each change, but the longer the queue and the larger the cluster, the more changes it waits for. Without a
// change or a timeout, there is no pass at all.
import type { AgentId, Millis } from "../../../kernel/ids.ts";
import type { Event } from "../../events.ts";
import type { ClusterState } from "../../model.ts";
import {
  REVIEW_INTERVAL_MS_MAX,
  REVIEW_MS_PER_AGENT,
  REVIEW_MS_PER_DEMAND,
  WALL_CLOCK_STEP_MS_MIN,
} from "../limits.ts";
import { SearchSchedule } from "../schedule.ts";
import { AgentIndex } from "../shares/agent-index.ts";
import { changeOf, freedAgentOf } from "./changes.ts";
import { offerableAgents } from "./offerable-agents.ts";
import { nextPlanTimeout, nextRoomTimeout } from "./timeouts.ts";

/** The timeouts after a round in which every demand has had its turn. */
interface Timeouts {
  readonly round: number;
  readonly ofRoom: number;
  readonly ofPlans: number;
  readonly wallOffsets: readonly number[];
}

export class QueueIndex {
  readonly searches: SearchSchedule = new SearchSchedule();
  #withRoom = new AgentIndex();
  #withUnused = new AgentIndex();
  #timeouts: Timeouts | undefined;
  #reviewedAt = Number.NEGATIVE_INFINITY;
  #needsReview = true;

  /** Whether the passes so far have done all that a pass could do, until the next change or timeout. */
  get isIdle(): boolean {
    return !this.#needsReview && this.searches.isSettled;
  }

  /** Call it with each event, after it is applied and before the next decision. */
  onEvent(state: ClusterState, event: Event): void {
    const change = changeOf(state, event, this.searches.hasSeenOffers);
    if (change === "nothing") return;
    this.#needsReview = true;
    if (change === "everything") this.reset();
    if (change !== "room") return;
    this.searches.wake();
    const freed = freedAgentOf(event);
    if (freed !== undefined) this.#onFreed(freed);
    if (event.kind === "TaskLaunched" && (event.terms?.timeLimitMs ?? event.terms?.backfillOf) !== undefined)
      this.#withRoom.withTimedTasks?.add(event.agentId);
  }

  /** Forgets everything, so that the next pass is a review that reads all agents. */
  reset(): void {
    this.#withRoom = new AgentIndex();
    this.#withUnused = new AgentIndex();
    this.#reviewedAt = Number.NEGATIVE_INFINITY;
    this.#needsReview = true;
    this.searches.review = undefined;
  }

  /** Returns the cluster time of the next pass, unless an event comes first. It is `now` if a pass is due. */
  nextPassAt(state: ClusterState, now: Millis, wall: number): number {
    const timeoutAt = this.searches.isSettled ? this.#applyTimeouts(state, now, wall) : undefined;
    const reviewAt = this.#needsReview
      ? this.#reviewedAt + this.#reviewIntervalMs(state)
      : Number.POSITIVE_INFINITY;
    if (reviewAt > now) return Math.min(reviewAt, timeoutAt ?? Math.max(now, this.searches.repeatsUntil));
    this.#reviewedAt = now;
    this.#needsReview = false;
    this.#withRoom.withTimedTasks = undefined;
    this.searches.startReview(this.#withRoom);
    return now;
  }

  /** Returns the only agents that the allocator could offer now, or undefined if it must visit all. */
  offerableAgents(state: ClusterState): readonly AgentId[] | undefined {
    return offerableAgents(state, this.#withUnused);
  }

  #onFreed(agentId: AgentId): void {
    this.#withRoom.add(agentId);
    this.#withUnused.add(agentId);
    this.searches.onFreed(agentId);
  }

  #reviewIntervalMs({ agents }: ClusterState): number {
    const ms = REVIEW_MS_PER_DEMAND * this.searches.size + REVIEW_MS_PER_AGENT * agents.size;
    return Math.min(ms, REVIEW_INTERVAL_MS_MAX);
  }

  /** Returns when the next timeout is due, or `now` if one has started a round. */
  #applyTimeouts(state: ClusterState, now: Millis, wall: number): number {
    const { searches } = this;
    // No demand has wanted the holds that have ended.
    if (searches.review !== undefined) searches.review.holds = 0;
    // The pass reads both wall clocks.
    const wallOffsets = [wall - now, state.wall - state.time];
    if (this.#timeouts?.round !== searches.round) {
      // These are slow to find, and a review that is wanted anyway covers them.
      const ofPlans = this.#needsReview ? now : nextPlanTimeout(state, searches);
      this.#timeouts = {
        round: searches.round,
        ofRoom: nextRoomTimeout(state, searches),
        ofPlans,
        wallOffsets,
      };
    }
    const { ofRoom, ofPlans, wallOffsets: before } = this.#timeouts;
    const hasStepped = before.some(
      (offset, at) => Math.abs(offset - (wallOffsets[at] ?? offset)) >= WALL_CLOCK_STEP_MS_MIN,
    );
    if (hasStepped) this.reset();
    if (now >= Math.min(ofRoom, ofPlans)) this.#needsReview = true;
    if (now < ofRoom) return this.#needsReview ? ofRoom : Math.min(ofRoom, ofPlans);
    searches.wake();
    return now;
  }
}
