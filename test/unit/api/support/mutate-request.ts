// Mutates real requests by changing, deleting, inserting or repeating bytes. Addresses, hosts and ports are never
// changed.

import type { Random } from "../../../../src/kernel/ports.ts";
import { below, pick } from "../../../../src/kernel/random.ts";
import type { TestRequest } from "./client.ts";

/** Start and end offsets, in characters. */
type Span = readonly [number, number];

const ADDRESS_PATTERNS = [
  // A field with an address-like name, and its value.
  /"[^"]*(host|addr|ip|port|url|uri|pid|domain|server|master|socket|begin|end|number)[^"]*"\s*:\s*("(\\.|[^"\\])*"|[-+.\w]+)/gi,
  // An address-like value in any position.
  /[\w.+-]*:\/\/[^\s"]*|\d+(\.\d+){3}(:\d+)?|[\w.-]+:\d{2,5}\b/g,
];

const FRAGMENTS = [
  ...["null", "-1", "1e999", "0.0000001", "99999999999999999999", "true", '""', "{}", "[]", "[[[[[[[["],
  ...[
    '"\\u0000"',
    '"\\ud800"',
    '"__proto__":1,',
    "{",
    "}",
    ",",
    ":",
    '"',
    "\\",
    "\u0000",
    "\u{1f980}",
    "%zz",
    "&",
    "=",
  ],
];

function addressSpans(text: string): readonly Span[] {
  return ADDRESS_PATTERNS.flatMap((pattern) =>
    [...text.matchAll(pattern)].map(({ index, 0: found }): Span => [index, index + found.length]),
  );
}

/** Applies one to three mutations. */
function mutateText(random: Random, text: string): string {
  let changed = text;
  for (let left = 1 + below(random, 3); left > 0; left--) changed = mutateOnce(random, changed);
  return changed;
}

function mutateOnce(random: Random, text: string): string {
  const from = below(random, text.length + 1);
  const until = Math.min(text.length, from + pick(random, [0, 1, 1, 2, 5, 20, 100]));
  // Adjacent characters are protected too, because they delimit the address.
  if (addressSpans(text).some(([start, end]) => from <= end && until >= start)) return text;
  const [before, piece, after] = [text.slice(0, from), text.slice(from, until), text.slice(until)];
  switch (below(random, 5)) {
    case 0:
      return before + after;
    case 1:
      return before + piece + piece + after;
    case 2:
      return before + pick(random, FRAGMENTS) + after;
    case 3:
      return before + String.fromCharCode(32 + below(random, 95)) + after;
    default:
      return before;
  }
}

/** Whether a protobuf message might contain an address. Its numeric fields cannot be recognized by name. */
export function mayContainAddress(message: Uint8Array): boolean {
  return /\d\.\d|:\/\/|host|port|SUBSCRIBE|framework_info/i.test(Buffer.from(message).toString("latin1"));
}

function mutateBytes(random: Random, bytes: Uint8Array): Uint8Array {
  const changed = Buffer.from(bytes);
  const at = below(random, changed.length);
  if (below(random, 3) === 0) return changed.subarray(0, at);
  if (below(random, 2) === 0) return Buffer.concat([changed.subarray(0, at), changed.subarray(at >> 1)]);
  changed[at] = below(random, 256);
  return changed;
}

/** Returns the request with a mutated body, query, header or method. */
export function mutateRequest(random: Random, request: TestRequest): TestRequest {
  const { method = "GET", path = "/", headers = {}, body } = request;
  const query = path.indexOf("?");
  const choice = below(random, 10);
  if (choice === 0) {
    const name = pick(random, Object.keys({ Accept: "", "Content-Type": "", ...headers }));
    return {
      ...request,
      headers: { ...headers, [name]: printable(mutateText(random, headers[name] ?? "a/b")) },
    };
  }
  if (choice === 1) return { ...request, method: pick(random, ["GET", "PUT", "DELETE", "PATCH", method]) };
  if (body instanceof Uint8Array && body.length > 0) return { ...request, body: mutateBytes(random, body) };
  if (typeof body === "string" && body !== "") return { ...request, body: mutateText(random, body) };
  const [route, search] = query < 0 ? [path, ""] : [path.slice(0, query), path.slice(query + 1)];
  return {
    ...request,
    path: `${route}?${printable(mutateText(random, search === "" ? "limit=1&x=y" : search))}`,
  };
}

/** Replaces the characters that a header or path cannot contain. */
function printable(text: string): string {
  return text.replace(/[^!-~]/g, "~");
}
