// Limits of the leader's network feed.

/** How long changes are batched. Milliseconds. */
export const NETWORK_BATCH_MS = 20;
/** How often to check whether this master leads a cluster that uses the network. Milliseconds. */
export const NETWORK_POLL_MS = 250;
/** A batch can cost a write to each agent, so the pause after it grows with their number. Milliseconds. */
export const BATCH_PAUSE_MS_PER_AGENT = 1 / 2;
/** Leaves most of the agents' BACKEND_REMOVAL_MS for sending and applying a change. */
export const BATCH_PAUSE_MS_MAX = 250;
/** The same for a batch that only makes new containers reachable. Milliseconds. */
export const ADDITIONS_PAUSE_MS_PER_AGENT = 2;
export const ADDITIONS_PAUSE_MS_MAX = 1_000;
/** The backends of each port that an agent uses during an update, until it watches the virtual address. */
export const STABLE_BACKENDS_MAX = 2;
/** After this time without a removal, the agents use all backends again. */
export const STABLE_BACKENDS_MS = 60_000;
/** The work between yields to the event loop. Milliseconds. */
export const NETWORK_SLICE_MS = 4;
/** The same on a busy leader. */
export const NETWORK_SLICE_MS_MAX = 200;
/** A transfer pauses while its connection has more unsent bytes. All agents may have one at once. */
export const TRANSFER_UNSENT_BYTES_MAX = 64 * 1024;
/** A transfer starts again once the changes that it has yet to send are this many times the table. */
export const TRANSFER_LAG_MAX = 4;
/** The leader retains as many changes as the table has entries, and at least this many. */
export const REPLAYED_ENTRIES_MIN = 1_000;
/** The retained batches of changes. */
export const VERSIONS_MAX = 4_096;
/** The retained results of comparisons. */
export const PATCHES_MAX = 64;
/** The agents get a snapshot if more keys differ. */
export const COMPARED_KEYS_MAX = 50_000;
/** A response then has about 170 KB at most. */
export const NODES_PER_QUERY_MAX = 128;
/** The leader then also asks another agent that has the same table. */
export const QUERY_TIMEOUT_MS = 500;
