// Loads the credentials, JWT key, ACL and rate limit files, and reloads them when they change.

import { createHash } from "node:crypto";
import { stat } from "node:fs/promises";
import { resolve } from "node:path";
import { type Acls, parseAcls } from "../../access/acls.ts";
import { type Credentials, parseCredentialLines, parseCredentialsJson } from "../../access/credentials.ts";
import { parseRateLimits, type RateLimits } from "../../access/rate-limits.ts";
import type { Logger } from "../../kernel/ports.ts";
import type { Result } from "../../kernel/result.ts";
import { shellWord } from "../../kernel/text/shell-word.ts";
import { parseLenientJson } from "../config/lenient-json.ts";
import { contentLines, toFilePath } from "../config/text-files.ts";
import { type WatchedFile, watchFile } from "../config/watched-file.ts";
import { type JwtKey, parseJwtKey } from "./jwt.ts";

/** Each is an optional path or file:// URL. */
export interface AccessPaths {
  readonly credentials?: string;
  readonly jwtKey?: string;
  /** A path or inline JSON. */
  readonly acls?: string;
  /** A path or inline JSON. */
  readonly rateLimits?: string;
}

export interface AccessFiles {
  credentials(): Credentials;
  acls(): Acls | null;
  jwtKey(): JwtKey | null;
  rateLimits(): RateLimits | null;
  stop(): void;
}

export function digest(text: string): string {
  return createHash("sha256").update(text).digest("hex");
}

/** @throws Error that names the invalid file and the problem */
export async function watchAccessFiles(paths: AccessPaths, logger: Logger): Promise<AccessFiles> {
  const watched: WatchedFile<unknown>[] = [];
  async function watch<Content>(
    path: string | undefined,
    parse: (text: string, file: string) => Promise<Content> | Content,
  ): Promise<() => Content | null> {
    if (path === undefined) return () => null;
    const file = toFilePath(path.trim());
    const found = await watchFile(file, (text) => parse(text, file), logger).catch((error: unknown) => {
      const isMissing = (error as NodeJS.ErrnoException).code === "ENOENT";
      throw isMissing ? new Error(`file not found: ${resolve(file)}`) : error;
    });
    watched.push(found);
    return found.content;
  }
  /** Inline JSON is parsed once instead of being watched. */
  async function watchOrRead<Content>(
    value: string | undefined,
    parse: (text: string, file: string) => Promise<Content>,
    flag: string,
  ): Promise<() => Content | null> {
    if (value === undefined || !/^\s*[{[]/.test(value)) return await watch(value, parse);
    const content = await parse(value, flag);
    return () => content;
  }
  const stop = (): void => {
    for (const each of watched) each.stop();
  };
  try {
    for (const path of [paths.credentials, paths.jwtKey])
      if (path !== undefined) await warnIfWorldReadable(path, logger);
    const credentials = await watch(paths.credentials, parseCredentials);
    const jwtKey = await watch(paths.jwtKey, readKey);
    const acls = await watchOrRead(paths.acls, parseAclFile, "--acls");
    const rateLimits = await watchOrRead(paths.rateLimits, parseRateLimitFile, "--rate-limits");
    return { credentials: () => credentials() ?? NO_CREDENTIALS, jwtKey, acls, rateLimits, stop };
  } catch (error) {
    stop();
    throw error;
  }
}

const NO_CREDENTIALS: Credentials = new Map();

async function parseCredentials(text: string, file: string): Promise<Credentials> {
  const isJson = /^\s*(?:\/\/.*\s*|\/\*[\s\S]*?\*\/\s*)*[{[]/.test(text);
  // The parser's error is dropped, because it could quote a secret.
  const json = isJson ? await parseLenientJson(text, file).catch(() => null) : null;
  if (isJson && json === null) throw new Error(`${file}: invalid JSON`);
  return unwrap(
    isJson ? parseCredentialsJson(json, digest) : parseCredentialLines(contentLines(text), digest),
    file,
  );
}

async function parseAclFile(text: string, file: string): Promise<Acls> {
  return unwrap(parseAcls(await parseLenientJson(text, file)), file);
}

async function parseRateLimitFile(text: string, file: string): Promise<RateLimits> {
  return unwrap(parseRateLimits(await parseLenientJson(text, file)), file);
}

function readKey(text: string, file: string): JwtKey {
  try {
    return parseJwtKey(text);
  } catch {
    throw new Error(`${file} contains no key: expected a shared secret or a PEM public key`);
  }
}

function unwrap<Value>(read: Result<Value, string>, file: string): Value {
  if (read.ok) return read.value;
  throw new Error(`${file}: ${read.error}`);
}

async function warnIfWorldReadable(path: string, logger: Logger): Promise<void> {
  const file = toFilePath(path.trim());
  // A missing file is reported when it is read.
  const mode = await stat(file).then(
    (found) => found.mode,
    () => 0,
  );
  if ((mode & 0o007) !== 0)
    logger.warn("secret file is world-readable", { path: file, fix: `chmod o= ${shellWord(file)}` });
}
