// The expiry queue of offer filters: one bucket per expiry time, and a min-heap of those times. Clearing a filter only
// decrements its bucket's count, and an empty bucket is deleted. Stale heap entries are dropped when they reach the top
// or make up most of the heap.
import { assertDefined } from "../../kernel/assert.ts";
import { heapPop, heapPush } from "../../kernel/heap.ts";
import type { AgentId, Millis } from "../../kernel/ids.ts";
import type { AllocatorState, ClientNumber, Expiries, ExpiryBucket } from "../model.ts";

/** The number of extra stale entries tolerated before the heap is rebuilt. */
const HEAP_SLACK_COUNT = 16;

/** Returns the earliest expiry time, or null if there are no filters. */
export function nextFilterExpiry(s: AllocatorState): Millis | null {
  return s.expiries.heap[0] ?? null;
}

export function scheduleExpiry(
  expiries: Expiries,
  until: Millis,
  agentId: AgentId,
  clientNumber: ClientNumber,
): void {
  const bucket = expiries.buckets.get(until);
  if (bucket === undefined) {
    expiries.buckets.set(until, { count: 1, agentIds: [agentId], clients: [clientNumber] });
    heapPush(expiries.heap, until, isEarlier);
    return;
  }
  bucket.count++;
  bucket.agentIds.push(agentId);
  bucket.clients.push(clientNumber);
}

/** Records that a filter expiring at `until` was removed. */
export function cancelExpiry(expiries: Expiries, until: Millis): void {
  const bucket = assertDefined(expiries.buckets.get(until), "no filter expires at this time", { until });
  bucket.count--;
  if (bucket.count > 0) return;
  expiries.buckets.delete(until);
  trimHeap(expiries);
}

/** Removes and returns the earliest bucket if it is due. */
export function takeDueBucket(
  expiries: Expiries,
  now: Millis,
): { readonly until: Millis; readonly bucket: ExpiryBucket } | null {
  const until = expiries.heap[0];
  if (until === undefined || until > now) return null;
  const bucket = assertDefined(expiries.buckets.get(until), "the earliest expiry time has no bucket", {
    until,
  });
  expiries.buckets.delete(until);
  trimHeap(expiries);
  return { until, bucket };
}

function trimHeap(expiries: Expiries): void {
  const { heap, buckets } = expiries;
  if (heap.length > 2 * buckets.size + HEAP_SLACK_COUNT) {
    expiries.heap = [...buckets.keys()].sort((a, b) => a - b);
    return;
  }
  while (heap[0] !== undefined && !buckets.has(heap[0])) heapPop(heap, isEarlier);
}

function isEarlier(a: Millis, b: Millis): boolean {
  return a < b;
}
