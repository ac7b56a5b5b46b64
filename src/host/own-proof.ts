// Parses the file of Mesos' `--credential` flag, with which a process authenticates: `principal secret`, the same as
// JSON, or a token.
import type { Proof } from "../contract/authorization.ts";
import { parseLenientJson } from "./lenient-json.ts";
import { linesOf } from "./text-files.ts";

/** @throws Error that does not quote the content */
export async function readOwnProof(text: string): Promise<Proof> {
  const proof = /^\s*[{[]/.test(text) ? await proofInJson(text) : proofInWords(text);
  if (proof !== null) return proof;
  throw new Error("a credential must be a principal and its secret (on one line or as JSON), or a token");
}

function proofInWords(text: string): Proof | null {
  const [line, more] = linesOf(text);
  const [first = "", secret, rest] = line?.text.split(/\s+/) ?? [];
  if (first === "" || rest !== undefined || more !== undefined) return null;
  return secret === undefined
    ? { kind: "bearer", token: first }
    : { kind: "basic", principal: first, secret };
}

async function proofInJson(text: string): Promise<Proof | null> {
  const json: unknown = await parseLenientJson(text, "it").catch(() => null);
  const { principal, secret } = (json ?? {}) as { readonly principal?: unknown; readonly secret?: unknown };
  return typeof principal === "string" && typeof secret === "string"
    ? { kind: "basic", principal, secret }
    : null;
}
