// Every bound of the services' REST API, with its unit.

/** Definitions of thousands of apps in one group fit. Bytes. */
export const SERVICES_BODY_BYTES_MAX = 16 * 1024 * 1024;
/** HTTP connections, idle ones too. Further ones get a 503. */
export const SERVICES_CONNECTIONS_MAX = 10_000;
/** Requests that are being answered, event streams aside; more are refused. */
export const SERVICES_REQUESTS_MAX = 1_000;
/** The work on a long answer rests after so long, for all else in the process. Milliseconds. */
export const ANSWER_SLICE_MS = 10;
/** A reader that takes nothing of its answer for so long is cut off. Milliseconds. */
export const ANSWER_STALL_MS_MAX = 60_000;
export const EVENT_STREAMS_MAX = 1_000;
/** What an event stream's reader may be behind; then it is cut off. Bytes. */
export const EVENTS_UNSENT_BYTES_MAX = 8 * 1024 * 1024;
/** A silent event stream shows that it lives: some readers give up after five seconds. Milliseconds. */
export const EVENTS_SILENCE_MS_MAX = 3_000;
/** A request waits so long for an active process, as between two of them; then it is refused. Milliseconds. */
export const LEADER_WAIT_MS_MAX = 5_000;
/** Between two looks for one. Milliseconds. */
export const LEADER_LOOK_MS = 50;
/** The active process has to take a connection by then. Milliseconds. */
export const PASS_ON_TIMEOUT_MS = 5_000;
/** What masters said of a caller holds for so long: as long as a revoked token may go on. Milliseconds. */
export const VERDICT_MS_MAX = 10_000;
/** Of callers whose verdicts are kept. */
export const VERDICTS_MAX = 10_000;
/** Masters have to say by then what a caller may do. Milliseconds. */
export const VERDICT_TIMEOUT_MS = 5_000;
/** Between two looks whether this process is still the active one, while event streams are open. Milliseconds. */
export const EVENTS_LOOK_MS = 1_000;
