// Parses the file of Mesos' `--credential` flag, with which a process authenticates: `principal secret`, the same as
// JSON, or a token.
import type { HttpCredential } from "../../contract/auth/authorization-header.ts";
import { parseLenientJson } from "../config/lenient-json.ts";
import { contentLines } from "../config/text-files.ts";

/** @throws Error that does not quote the content */
export async function parseCredentialFile(text: string): Promise<HttpCredential> {
  const credential = /^\s*[{[]/.test(text) ? await parseJsonCredential(text) : parseTextCredential(text);
  if (credential !== null) return credential;
  throw new Error("a credential must be a principal and its secret (on one line or as JSON), or a token");
}

function parseTextCredential(text: string): HttpCredential | null {
  const [line, secondLine] = contentLines(text);
  const [first = "", secret, rest] = line?.text.split(/\s+/) ?? [];
  if (first === "" || rest !== undefined || secondLine !== undefined) return null;
  return secret === undefined
    ? { kind: "bearer", token: first }
    : { kind: "basic", principal: first, secret };
}

async function parseJsonCredential(text: string): Promise<HttpCredential | null> {
  const json: unknown = await parseLenientJson(text, "it").catch(() => null);
  const { principal, secret } = (json ?? {}) as { readonly principal?: unknown; readonly secret?: unknown };
  return typeof principal === "string" && typeof secret === "string"
    ? { kind: "basic", principal, secret }
    : null;
}
