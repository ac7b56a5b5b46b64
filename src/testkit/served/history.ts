// The history queries of a served master, for the web UI, `tepui why` and `tepui queue`. It follows the log without a thread.
import type { ApiOptions, HistoryService } from "../../api/types.ts";
import {
  ChangeTracker,
  HistoryReader,
  handleHistoryRequest,
  LogFollower,
  SegmentCache,
} from "../../history/index.ts";
import { historyQueryHelpers } from "../../host/read-replica/query-helpers.ts";
import { assert } from "../../kernel/assert.ts";
import type { LogIndex } from "../../kernel/ids.ts";
import type { ClusterState } from "../../state/model.ts";
import { decodeSnapshot, encodeSnapshot } from "../../state/snapshot.ts";
import { IDENTITY_COMPRESSOR } from "../virtual/identity-compressor.ts";
import { SimDisk } from "../virtual/sim-disk.ts";

/** In real time. */
const NOTIFY_MS = 250;

/**
 * Call it before the master starts, while its state has no uncommitted events.
 * @param start the snapshot of a fork, which the master has not loaded yet
 */
export async function openHistory(
  { master, clock, random }: Pick<ApiOptions, "master" | "clock" | "random">,
  start: { readonly state: ClusterState; readonly index: number } = {
    state: master.state(),
    index: master.status().appliedIndex,
  },
): Promise<HistoryService> {
  const state = decodeSnapshot(encodeSnapshot(start.state));
  assert(state.ok, "a snapshot that was just encoded can be decoded");
  const follower = new LogFollower(state.value, start.index).startCollecting();
  const cache = await SegmentCache.open(new SimDisk({ clock, random }).mount(), [IDENTITY_COMPRESSOR]);
  const reader = new HistoryReader(cache, [follower]);
  const tracker = new ChangeTracker(follower);
  const catchUp = async (): Promise<void> => {
    const { entries, commit } = await master.committedFrom((follower.index + 1) as LogIndex);
    for (const entry of entries) if (entry.index > follower.index) follower.apply(entry);
    if (entries.length > 0 && follower.index < commit) await catchUp();
  };
  return {
    asOf: () => master.status().commitIndex,
    async query(request) {
      await catchUp();
      // Clients send their own time, which is not the simulated time.
      const now = request.query.now !== undefined &&
        request.query.at === undefined && { now: `${clock.wallMs()}` };
      const query = { ...request.query, ...now };
      const { status, value } = await handleHistoryRequest(
        reader,
        { ...request, query },
        historyQueryHelpers,
      );
      return { status, body: typeof value === "string" ? value : JSON.stringify(value) };
    },
    follow(listener) {
      const timer = setInterval(async () => {
        await catchUp();
        const changes = tracker.take(performance.now());
        if (changes.touched.length > 0) listener(changes);
      }, NOTIFY_MS).unref();
      return () => clearInterval(timer);
    },
  };
}
