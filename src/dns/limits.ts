// Limits of the masters' DNS records and DNS servers.

/** Characters of a label (RFC 1035, section 2.3.4). */
export const LABEL_CHARACTERS_MAX = 63;
/** Ports per task that get SRV records. Further ports are ignored. */
export const SRV_PORTS_MAX = 100;

/** The UDP response size without EDNS (RFC 1035, section 4.2.1). Bytes. */
export const UDP_ANSWER_BYTES_DEFAULT = 512;
/** Larger UDP responses could be fragmented, whatever size the client advertises. Bytes. */
export const UDP_ANSWER_BYTES_MAX = 1_232;
/** The length of a TCP message must fit in two bytes. Bytes. */
export const TCP_MESSAGE_BYTES_MAX = 65_535;
/** Address records that accompany SRV answers. Clients query the others themselves. */
export const ADDITIONAL_RECORDS_MAX = 100;

/** The idle timeout of a TCP connection. Milliseconds. */
export const TCP_IDLE_MS_MAX = 10_000;

/** Forwarded queries in flight. Further ones fail. */
export const FORWARDED_MAX = 1_000;
/** The timeout per upstream server, after which the next one is tried. Milliseconds. */
export const FORWARD_ATTEMPT_MS_MAX = 1_500;
/** Upstream servers tried per query. Clients give up after five seconds. */
export const FORWARD_ATTEMPTS_MAX = 3;

/** A forwarded query that has failed twice in a row fails immediately for this long. Milliseconds. */
export const FAILURE_CACHE_TTL_MS = 5_000;
/** Upstream servers are probed for a forwarding loop at most this often. Milliseconds. */
export const LOOP_PROBE_INTERVAL_MS = 5_000;
/** An upstream server that forwards queries back is skipped for this long. Milliseconds. */
export const LOOPING_UPSTREAM_SKIP_MS = 300_000;

/** How often the system's name servers are reread. Milliseconds. */
export const SYSTEM_SERVERS_REFRESH_MS = 30_000;

/** How often host names are resolved again. Milliseconds. */
export const HOST_LOOKUP_INTERVAL_MS = 30_000;

/** The HTTP API needs no request body; a larger one is a 413. Bytes. */
export const DNS_HTTP_BODY_BYTES_MAX = 64 * 1024;
/** The interval between attempts to bind a port that was unavailable. */
export const BIND_RETRY_MS = 1_000;
