// The master's limits and intervals. Work that exceeds a limit waits or is rejected, so no queue is unbounded.

/** Commands waiting to be decided. Above this, `submit` returns "overloaded". */
export const QUEUED_COMMANDS_MAX = 100_000;
/** Uncommitted entries. Above this, commands wait, so batches grow under load. */
export const ENTRIES_IN_FLIGHT_MAX = 64;
/** Uncommitted events, whose effects may all be delivered in one tick. Above this, commands wait. */
export const EVENTS_IN_FLIGHT_MAX = 2048;
/** Events per entry. The events of one command are never split. */
export const EVENTS_PER_ENTRY_MAX = 512;
/** A tick starts no further entry after this time. */
export const DECIDING_MS_MAX = 100;
/** Entries between snapshots. Must be the same on every replica, because they compare digests at these indexes. */
export const SNAPSHOT_INTERVAL_ENTRIES = 20_000;
/** A snapshot is due early after this many payload bytes. */
export const CHECKPOINT_BYTES = 64 * 1024 * 1024;
/** A snapshot is due early after this many events. */
export const CHECKPOINT_EVENTS = 500_000;
/** Above this many tasks, agents and frameworks, a snapshot also waits for about as many events. */
export const CHECKPOINT_SMALL_STATE_OBJECTS = 50_000;
/** The pause after encoding a snapshot chunk, as a multiple of the encoding time. */
export const CHECKPOINT_PAUSE_FACTOR = 2;
/** How long a restore or replay runs before yielding to the event loop. */
export const YIELD_AFTER_MS = 8;
/** How many chunks or entries a restore or replay processes before yielding. */
export const YIELD_AFTER_STEPS = 64;
/** Local digests retained until the leader's digest for the same index arrives. */
export const OWN_DIGESTS_MAX = 16;
/** A leader that delays a command or a timer by this much is overloaded. See leader/own-delay.ts. */
export const OWN_DELAY_MS_MIN = 150;
/** How long it remembers such a delay. */
export const OWN_DELAY_MEMORY_MS = 10_000;
/** It then extends the timeouts of offers by this multiple of that delay, up to this time. */
export const GRACE_FACTOR = 6;
export const GRACE_MS_MAX = 30_000;
/** How often deadlines are checked. */
export const DEADLINE_CHECK_MS = 100;
/** The queue's index is rebuilt this often, in case a change that could start it was missed. */
export const IDLE_PASS_MS = 60_000;
/** The delay between an allocation trigger and its cycle, which coalesces triggers. */
export const ALLOCATION_GAP_MS = 20;
/** That delay after a task has terminated, whose resources are idle meanwhile, and after a REVIVE, whose work waits. */
export const SHORT_ALLOCATION_GAP_MS = 5;
/** The minimum pause between two slices of a cycle. */
export const SLICE_GAP_MS = 5;
/** The pause after a slice or cycle, as a multiple of its duration. */
export const ALLOCATION_PAUSE_FACTOR = 4;
/** That pause after a scheduling pass that has granted nothing, if at least this many events preceded it. */
export const BUSY_PAUSE_FACTOR = 19;
export const BUSY_EVENTS_MIN = 100;
/** After this many events, that factor applies to any pass, up to this pause. */
export const FLOOD_EVENTS_MIN = 2_000;
export const FLOOD_PAUSE_MS_MAX = 2_500;
/** The minimum pause per offer in a slice. Caps the rate at 10,000 offers per second. */
export const SLICE_PAUSE_PER_OFFER_MS = 0.1;
/** The minimum pause per offer in a whole cycle. The pause never exceeds the allocation interval. */
export const CYCLE_PAUSE_PER_OFFER_MS = 0.5;
/** The retry interval while the log accepts no proposals, as during a leadership transfer. */
export const LOG_RETRY_MS = 5;
/** The timeout of a leadership transfer. */
export const TRANSFER_TIMEOUT_MS = 3_000;
/** The interval for polling a leadership transfer. */
export const TRANSFER_POLL_MS = 20;

/** A leader transfers leadership once most agents have been disconnected for this long. A restart takes less. */
export const AGENTS_LOST_MS = 15_000;
/** The same after an election, because agents take up to 20 s to notice that the previous leader is silent. */
export const AGENTS_AWAITED_MS = 27_000;
/** A new leader waits longer while further agents arrive at least this often. */
export const AGENTS_ARRIVING_MS = 5_000;
/** Both waits end within this share of `--agent-reconnect-timeout`. */
export const AGENTS_LOST_TIMEOUT_SHARE_MAX = 0.9;
/** In a cluster of this size, a new leader marks no agent unreachable while others return with gaps below the next value. */
export const SLOW_RETURN_AGENTS_MIN = 200;
export const SLOW_RETURN_GAP_MS = 15_000;
/** Longer than leadership takes to go around all masters of the largest cluster. */
export const TRANSFER_ROUND_MS = 1_800_000;
/** The limit on committed entries in transit from the Raft thread to the main thread. */
export const ENTRIES_IN_TRANSIT_BYTES_MAX = 4 * 1024 * 1024;
/** The Raft thread sends committed entries to the main thread at most this often, unless they are large. */
export const ENTRIES_INTERVAL_MS = 10;
/** Committed entries of this total size are sent at once. */
export const ENTRIES_HELD_BYTES_MAX = 64 * 1024;
/** The page size for reading committed entries. A page may exceed it to hold two entries. */
export const COMMITTED_PAGE_BYTES = 1024 * 1024;
/** How often the Raft thread checks whether it can reopen the log for proposals. */
export const OPEN_LOG_POLL_MS = 5;
/** How often the Raft thread reports follower progress and pings the main thread. */
export const MEMBER_STATUS_MS = 250;
/** A follower that the leader has not heard from for longer is reported as not responding. */
export const FOLLOWER_SILENCE_MS_MAX = 2_000;
/** The timeout for collecting metrics from the Raft thread. */
export const METRICS_TIMEOUT_MS = 500;
/** A leader transfers leadership if its main thread is unresponsive for this long. */
export const MAIN_THREAD_TIMEOUT_MS = 10_000;
/** That timeout doubles, up to this limit, whenever the main thread responds after exceeding it. */
export const MAIN_THREAD_TIMEOUT_MS_MAX = 80_000;
/** How long a doubled timeout applies. */
export const MAIN_THREAD_BACKOFF_RESET_MS = 600_000;

/** How long at least an agent that was turned away is held after an attempt. It outlasts the backoff between attempts. */
export const AGENT_HOLD_MS_MIN = 30_000;
