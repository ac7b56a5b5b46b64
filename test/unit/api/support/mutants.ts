// Mutates real requests by changing, deleting, inserting or repeating bytes. Addresses, hosts and ports are never
// changed.

import type { Random } from "../../../../src/kernel/ports.ts";
import { below, pick } from "../../../../src/kernel/random.ts";
import type { Asked } from "./client.ts";

/** Start and end offsets, in characters. */
type Span = readonly [number, number];

const PLACES = [
  // A field with an address-like name, and its value.
  /"[^"]*(host|addr|ip|port|url|uri|pid|domain|server|master|socket|begin|end|number)[^"]*"\s*:\s*("(\\.|[^"\\])*"|[-+.\w]+)/gi,
  // An address-like value in any position.
  /[\w.+-]*:\/\/[^\s"]*|\d+(\.\d+){3}(:\d+)?|[\w.-]+:\d{2,5}\b/g,
];

const PIECES = [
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

function placesIn(text: string): readonly Span[] {
  return PLACES.flatMap((place) =>
    [...text.matchAll(place)].map(({ index, 0: found }): Span => [index, index + found.length]),
  );
}

/** Applies one to three mutations. */
function mutated(random: Random, text: string): string {
  let changed = text;
  for (let left = 1 + below(random, 3); left > 0; left--) changed = changedOnce(random, changed);
  return changed;
}

function changedOnce(random: Random, text: string): string {
  const from = below(random, text.length + 1);
  const until = Math.min(text.length, from + pick(random, [0, 1, 1, 2, 5, 20, 100]));
  // Adjacent characters are protected too, because they delimit the address.
  if (placesIn(text).some(([start, end]) => from <= end && until >= start)) return text;
  const [before, piece, after] = [text.slice(0, from), text.slice(from, until), text.slice(until)];
  switch (below(random, 5)) {
    case 0:
      return before + after;
    case 1:
      return before + piece + piece + after;
    case 2:
      return before + pick(random, PIECES) + after;
    case 3:
      return before + String.fromCharCode(32 + below(random, 95)) + after;
    default:
      return before;
  }
}

/** Whether a protobuf message might contain an address. Its numeric fields cannot be recognized by name. */
export function holdsPlaces(message: Uint8Array): boolean {
  return /\d\.\d|:\/\/|host|port|SUBSCRIBE|framework_info/i.test(Buffer.from(message).toString("latin1"));
}

function mutatedBytes(random: Random, bytes: Uint8Array): Uint8Array {
  const changed = Buffer.from(bytes);
  const at = below(random, changed.length);
  if (below(random, 3) === 0) return changed.subarray(0, at);
  if (below(random, 2) === 0) return Buffer.concat([changed.subarray(0, at), changed.subarray(at >> 1)]);
  changed[at] = below(random, 256);
  return changed;
}

/** Returns the request with a mutated body, query, header or method. */
export function mutant(random: Random, asked: Asked): Asked {
  const { method = "GET", path = "/", headers = {}, body } = asked;
  const query = path.indexOf("?");
  const what = below(random, 10);
  if (what === 0) {
    const name = pick(random, Object.keys({ Accept: "", "Content-Type": "", ...headers }));
    return { ...asked, headers: { ...headers, [name]: printable(mutated(random, headers[name] ?? "a/b")) } };
  }
  if (what === 1) return { ...asked, method: pick(random, ["GET", "PUT", "DELETE", "PATCH", method]) };
  if (body instanceof Uint8Array && body.length > 0) return { ...asked, body: mutatedBytes(random, body) };
  if (typeof body === "string" && body !== "") return { ...asked, body: mutated(random, body) };
  const [route, own] = query < 0 ? [path, ""] : [path.slice(0, query), path.slice(query + 1)];
  return { ...asked, path: `${route}?${printable(mutated(random, own === "" ? "limit=1&x=y" : own))}` };
}

/** Replaces the characters that a header or path cannot contain. */
function printable(text: string): string {
  return text.replace(/[^!-~]/g, "~");
}
