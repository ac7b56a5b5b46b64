// Sends one probe on a new socket: a TCP connect, or an HTTP request of which only the status line is parsed. Raw
// sockets keep thousands of probes per minute cheap.
import { lookup } from "node:dns/promises";
import { connect, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { addressText, ipVersionOf } from "../../../kernel/address.ts";
import { ADDRESS_MS_MAX, ANSWER_BYTES_MAX, STATUS_LINE_CHARACTERS_MAX } from "./limits.ts";
import type { Question } from "./questions.ts";

export type Answer =
  | { readonly kind: "listens" }
  | { readonly kind: "status"; readonly status: number }
  | { readonly kind: "none"; readonly why: string };

export type Ask = (question: Question) => Promise<Answer>;

const STATUS_LINE = /^HTTP\/\d(?:\.\d)? (\d{3})/;

/** Creates a prober that uses real sockets and caches DNS lookups of agent hostnames. */
export function newAsk(): Ask {
  const addresses = new Map<string, { readonly untilMs: number; readonly found: Promise<string> }>();
  const resolve = (host: string, family: 4 | 6): Promise<string> => {
    if (ipVersionOf(host) !== null) return Promise.resolve(host);
    const key = `${family} ${host}`;
    const known = addresses.get(key);
    if (known !== undefined && known.untilMs > performance.now()) return known.found;
    const found = lookup(host, { family }).then(({ address }) => address);
    addresses.set(key, { untilMs: performance.now() + ADDRESS_MS_MAX, found });
    return found;
  };
  return async (question) => {
    try {
      return await ask(question, await resolve(question.host, question.ipVersion));
    } catch (error) {
      return { kind: "none", why: error instanceof Error ? error.message : String(error) };
    }
  };
}

function ask(question: Question, address: string): Promise<Answer> {
  const { port, protocol, timeoutMs } = question;
  return new Promise((resolve) => {
    const socket = connect({ host: address, port });
    const timer = setTimeout(() => end(`no response within ${timeoutMs / 1_000} s`), timeoutMs);
    const end = (why: string): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve({ kind: "none", why });
    };
    socket.on("error", (error) => end(error.message));
    if (protocol === "TCP") {
      socket.once("connect", () => {
        resolve({ kind: "listens" });
        end("");
      });
      return;
    }
    // Like Marathon, accept self-signed certificates.
    const stream = protocol === "HTTP" ? socket : connectTls({ socket, rejectUnauthorized: false });
    readStatus(stream, resolve, end);
    stream.write(requestOf(question));
  });
}

/**
 * Reports the status as soon as it arrives, then drains the response, because servers log an early disconnect as an
 * error.
 */
function readStatus(stream: Socket, tell: (answer: Answer) => void, end: (why: string) => void): void {
  let text = "";
  let bytes = 0;
  stream.on("data", (part: Buffer) => {
    bytes += part.length;
    if (text.length < STATUS_LINE_CHARACTERS_MAX) text += part.toString("latin1");
    const answer = answerIn(text);
    if (answer !== undefined) tell(answer);
    if (bytes > ANSWER_BYTES_MAX) end("the response is too long");
  });
  stream.on("error", (error) => end(error.message));
  stream.once("close", () => end("the connection was closed without a response"));
}

/** Returns undefined until the status line is complete. */
function answerIn(text: string): Answer | undefined {
  if (!text.includes("\n") && text.length < STATUS_LINE_CHARACTERS_MAX) return undefined;
  const status = STATUS_LINE.exec(text)?.[1];
  return status === undefined
    ? { kind: "none", why: "the response is not HTTP" }
    : { kind: "status", status: Number(status) };
}

function requestOf({ path, host, port }: Question): string {
  return [
    `GET ${encoded(path)} HTTP/1.1`,
    `Host: ${addressText({ host, port })}`,
    "User-Agent: tepui-services",
    "Accept: */*",
    "Connection: close",
    "\r\n",
  ].join("\r\n");
}

/** Percent-encodes bytes that are not allowed in a request line. Existing escapes are preserved. */
function encoded(path: string): string {
  const bytes = [...Buffer.from(path, "utf8")];
  const text = bytes
    .map((byte) => (byte > 0x20 && byte < 0x7f ? String.fromCharCode(byte) : escaped(byte)))
    .join("");
  return text.startsWith("/") ? text : `/${text}`;
}

function escaped(byte: number): string {
  return `%${byte.toString(16).toUpperCase().padStart(2, "0")}`;
}
