// Bounds of the names that masters answer for, and of what is asked of their DNS servers.

/** Characters of a label (RFC 1035, section 2.3.4). */
export const LABEL_CHARACTERS_MAX = 63;
/** Of one task that get SRV records: of a longer list the first ones. */
export const PORTS_NAMED_MAX = 100;

/** Without EDNS a client takes no more over UDP (RFC 1035, section 4.2.1). Bytes. */
export const UDP_ANSWER_BYTES_DEFAULT = 512;
/** Larger ones could be cut up on their way, whatever the client takes. Bytes. */
export const UDP_ANSWER_BYTES_MAX = 1_232;
/** Length of a message over TCP: two bytes say it. Bytes. */
export const TCP_MESSAGE_BYTES_MAX = 65_535;
/** Of the addresses that go with SRV records; who needs more asks for them. */
export const ADDITIONAL_RECORDS_MAX = 100;

/** TCP connections at a time; further ones are closed as they come. */
export const TCP_CONNECTIONS_MAX = 1_000;
/** A TCP connection without a question for so long is closed. Milliseconds. */
export const TCP_IDLE_MS_MAX = 10_000;

/** Questions that other servers are asked at a time; further ones are refused. */
export const FORWARDED_MAX = 1_000;
/** So long each of them has before the next one is asked. Milliseconds. */
export const FORWARD_ATTEMPT_MS_MAX = 1_500;
/** Servers asked for one question: clients give up after five seconds. */
export const FORWARD_ATTEMPTS_MAX = 3;

/** A forwarded query that has failed twice in a row fails at once for so long. Milliseconds. */
export const FAILURE_CACHED_MS = 5_000;
/** Upstream servers are probed for a forwarding loop at most this often. Milliseconds. */
export const LOOP_PROBE_INTERVAL_MS = 5_000;
/** An upstream server that forwards queries back is skipped for so long. Milliseconds. */
export const LOOP_REMEMBERED_MS = 300_000;

/** The machine's own name servers are read again after so long. Milliseconds. */
export const MACHINE_SERVERS_MS = 30_000;

/** Names of hosts, given instead of addresses, are looked up again after so long. Milliseconds. */
export const HOST_LOOKUP_INTERVAL_MS = 30_000;

/** Connections to the HTTP API, idle ones too. Further ones get a 503. */
export const DNS_HTTP_CONNECTIONS_MAX = 200;
/** The HTTP API needs no request body; a larger one is a 413. Bytes. */
export const DNS_HTTP_BODY_BYTES_MAX = 64 * 1024;
