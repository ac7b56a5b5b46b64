// A minimal HTTP client that exposes the raw response and reads streams record by record.
import { type ClientRequest, type IncomingMessage, request } from "node:http";
import { RecordDecoder } from "../../../../src/contract/codec/record-io.ts";

export interface TestResponse {
  readonly status: number;
  /** The names as sent, in order. */
  readonly headerNames: readonly string[];
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly body: Buffer;
  readonly text: string;
}

export interface TestRequest {
  readonly method?: string;
  readonly path?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array;
}

export function sendRequest(port: number, testRequest: TestRequest): Promise<TestResponse> {
  return new Promise((resolve, reject) => {
    const sent = open(port, testRequest);
    sent.on("error", reject);
    sent.on("response", (response) => {
      const chunks: Buffer[] = [];
      response.on("data", (chunk: Buffer) => chunks.push(chunk));
      response.on("error", reject);
      response.on("end", () => resolve(toTestResponse(response, Buffer.concat(chunks))));
    });
  });
}

/**
 * Resolves when the response headers arrive, because the body may be an endless stream. Error bodies are read in full.
 */
export function requestHead(
  port: number,
  testRequest: TestRequest,
): Promise<{ readonly status: number; readonly text: string; close(): void }> {
  return new Promise((resolve, reject) => {
    const sent = open(port, testRequest);
    sent.on("error", reject);
    sent.on("response", (response) => {
      const chunks: Buffer[] = [];
      const finish = () => {
        const text = Buffer.concat(chunks).toString("utf8");
        resolve({ status: response.statusCode ?? 0, text, close: () => void sent.destroy() });
      };
      response.on("data", (chunk: Buffer) => chunks.push(chunk));
      response.on("error", () => undefined);
      if ((response.statusCode ?? 0) < 400) finish();
      else response.on("end", finish);
    });
  });
}

/** Posts JSON to a v1 endpoint. */
export function call(
  port: number,
  path: string,
  body: unknown,
  headers: Readonly<Record<string, string>> = {},
) {
  return sendRequest(port, {
    method: "POST",
    path,
    headers: { "Content-Type": "application/json", Accept: "application/json", ...headers },
    body: JSON.stringify(body),
  });
}

function open(port: number, { method = "GET", path = "/", headers = {}, body }: TestRequest): ClientRequest {
  const length = body === undefined ? {} : { "Content-Length": String(Buffer.byteLength(body)) };
  const sent = request({
    host: "127.0.0.1",
    port,
    method,
    path,
    headers: { ...headers, ...length },
    agent: false,
  });
  sent.end(body);
  return sent;
}

function toTestResponse(response: IncomingMessage, body: Buffer): TestResponse {
  return {
    status: response.statusCode ?? 0,
    headerNames: response.rawHeaders.filter((_, index) => index % 2 === 0),
    headers: response.headers as Readonly<Record<string, string | undefined>>,
    body,
    text: body.toString("utf8"),
  };
}

/** A subscription's response headers and the records received so far. */
export class RecordStream {
  readonly head: TestResponse;
  readonly chunkSizes: number[] = [];
  readonly records: Buffer[] = [];
  /** Set once the response has ended or the connection has broken. */
  ended: "clean" | "broken" | null = null;
  private readonly response: IncomingMessage;
  private readonly sent: ClientRequest;
  private waiters: (() => void)[] = [];
  private taken = 0;

  private constructor(sent: ClientRequest, response: IncomingMessage) {
    this.sent = sent;
    this.response = response;
    this.head = toTestResponse(response, Buffer.alloc(0));
    const decoder = new RecordDecoder();
    response.on("data", (chunk: Buffer) => {
      this.chunkSizes.push(chunk.byteLength);
      if (this.head.status !== 200) return;
      const decoded = decoder.push(chunk);
      if (!decoded.ok) throw new Error(decoded.error);
      this.records.push(...decoded.value.map((record) => Buffer.from(record)));
      this.wake();
    });
    response.on("end", () => this.finish("clean"));
    response.on("close", () => this.finish("broken"));
    response.on("error", () => this.finish("broken"));
  }

  static open(port: number, testRequest: TestRequest): Promise<RecordStream> {
    return new Promise((resolve, reject) => {
      const sent = open(port, testRequest);
      sent.on("error", reject);
      sent.on("response", (response) => resolve(new RecordStream(sent, response)));
    });
  }

  /** Returns the next record, or null once the stream has ended. */
  async nextRecord(): Promise<Buffer | null> {
    while (this.taken >= this.records.length && this.ended === null) {
      await new Promise<void>((resolve) => this.waiters.push(resolve));
    }
    return this.records[this.taken++] ?? null;
  }

  async next(): Promise<Json> {
    const record = await this.nextRecord();
    if (record === null) throw new Error("the stream has ended");
    return JSON.parse(record.toString("utf8"));
  }

  /** Returns the next event of the given type, skipping others. */
  async nextOf(type: string): Promise<Json> {
    for (;;) {
      const event = await this.next();
      if (event.type === type) return event;
    }
  }

  async untilEnd(): Promise<"clean" | "broken"> {
    while (this.ended === null) await new Promise<void>((resolve) => this.waiters.push(resolve));
    return this.ended;
  }

  streamId(): string {
    return this.head.headers["mesos-stream-id"] ?? "";
  }

  /** Stops reading without closing. */
  pause(): void {
    this.response.pause();
  }

  close(): void {
    this.sent.destroy();
  }

  private finish(outcome: "clean" | "broken"): void {
    this.ended ??= outcome;
    this.wake();
  }

  private wake(): void {
    const waiters = this.waiters;
    this.waiters = [];
    for (const waiter of waiters) waiter();
  }
}

// biome-ignore lint/suspicious/noExplicitAny: parsed JSON, looked into by tests.
export type Json = any;

export function subscribe(
  port: number,
  frameworkInfo: unknown,
  extra: Readonly<Record<string, unknown>> = {},
  headers: Readonly<Record<string, string>> = {},
): Promise<RecordStream> {
  return RecordStream.open(port, {
    method: "POST",
    path: "/api/v1/scheduler",
    headers: { "Content-Type": "application/json", Accept: "application/json", ...headers },
    body: JSON.stringify({ type: "SUBSCRIBE", subscribe: { framework_info: frameworkInfo }, ...extra }),
  });
}

/** Subscribes to the operator event stream. */
export function subscribeOperator(
  port: number,
  query = "",
  accept = "application/json",
): Promise<RecordStream> {
  return RecordStream.open(port, {
    method: "POST",
    path: `/api/v1${query}`,
    headers: { "Content-Type": "application/json", Accept: accept },
    body: JSON.stringify({ type: "SUBSCRIBE" }),
  });
}
