// The agent's logs endpoint. The response is newline-delimited JSON: one LogStart, then LogChunks in order of time.
// With `follow=true`, it ends when the container has exited and all its output has been sent.

export const LOGS_PATH = "/tepui/v1/agent/logs";
/** The body of a 404 response. It tells a missing sandbox from an agent that lacks the endpoint. */
export const LOGS_NOT_FOUND = "The sandbox does not exist or contains no output.\n";

export const LOG_STREAMS = ["stdout", "stderr"] as const;
export type LogStream = (typeof LOG_STREAMS)[number];

/** Byte offsets in the sandbox's `stdout` and `stderr`. Rotation does not change the offset of a byte. */
export type LogOffsets = Record<LogStream, number>;

export interface LogStart {
  /** Where the response starts. */
  readonly start: LogOffsets;
}

export interface LogChunk {
  readonly stream: LogStream;
  readonly offset: number;
  /** When the bytes were written, in milliseconds since the epoch. */
  readonly time: number;
  /** Base64. */
  readonly data: string;
}

export const LOG_FORWARDING_PATH = "/tepui/v1/log-forwarding";

/** `false` on a task or an executor: its output is not forwarded. */
export const FORWARD_LOGS_LABEL = "TEPUI_FORWARD_LOGS";

/**
 * On a task outside namespaces that writes lines on behalf of other workloads, such as a proxy. A line of its `stdout` that
 * is JSON and starts with the fields of `LogOwner` is forwarded with that workload's attributes.
 */
export const SHARED_LOG_LABEL = "tepui.shared-log";

export interface LogOwner {
  /** Its path. */
  readonly workload: string;
  /** Empty outside namespaces. */
  readonly namespace: string;
}

/** How the owner's lines start. */
export function linePrefixOf({ workload, namespace }: LogOwner): string {
  return `${JSON.stringify({ workload, namespace }).slice(0, -1)},`;
}

export function ownerOfLine(line: string): LogOwner | undefined {
  const [, workload, namespace = ""] = /^\{"workload":"([^"\\]+)","namespace":"([^"\\]*)",/.exec(line) ?? [];
  return workload === undefined ? undefined : { workload, namespace };
}

/** Where agents forward the output of tasks. */
export interface LogCollector {
  /** `http` or `https` for OTLP; `syslog+tcp` or `syslog+tls`. */
  readonly url: string;
  /** Only for OTLP. */
  readonly headers?: Readonly<Record<string, string>>;
  /** PEM. Trusted in addition to the system's CAs. */
  readonly ca?: string;
  /** A client certificate, as PEM. */
  readonly cert?: string;
  readonly key?: string;
}

/** Null turns forwarding off. A master that cannot decrypt the setting sends `unchanged`. */
export type CollectorUpdate = LogCollector | null | "unchanged";

export interface LogForwardingInfo {
  /** Without its credentials and query. Null if forwarding is off. */
  readonly url: string | null;
  readonly problems: readonly { readonly agentId: string; readonly text: string; readonly since: number }[];
}
