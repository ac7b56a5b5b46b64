// Logs a warning about each certificate or token that expires soon, and repeats it daily.
import { X509Certificate } from "node:crypto";
import { readFile } from "node:fs/promises";
import type { Logger } from "../../kernel/ports.ts";
import { type Expiry, expiresSoon } from "../../state/health/expiries.ts";
import type { TlsPaths } from "../tls/files.ts";

const CHECK_INTERVAL_MS = 60_000;
const REPEAT_WARNING_MS = 24 * 60 * 60 * 1_000;

export interface ExpiryWatch {
  /** The result of the last check. */
  readonly expiringSoon: () => readonly Expiry[];
  readonly stop: () => void;
}

/**
 * @param files certificate paths by flag, such as `--tls-cert`
 * @param others additional expiries to report
 */
export async function watchExpiries(
  files: Readonly<Record<string, string>>,
  others: () => readonly Expiry[],
  logger: Logger,
): Promise<ExpiryWatch> {
  let expiringSoon: readonly Expiry[] = [];
  const lastWarnedAt = new Map<string, number>();
  async function check(): Promise<void> {
    const now = Date.now();
    const found = await Promise.all(Object.entries(files).map(([flag, path]) => expiryOf(flag, path, now)));
    expiringSoon = [...found.flat(), ...others()];
    for (const [key, at] of lastWarnedAt) if (now - at >= REPEAT_WARNING_MS) lastWarnedAt.delete(key);
    for (const { what, name, at } of expiringSoon) {
      const key = `${what} ${name}`;
      if (lastWarnedAt.has(key)) continue;
      lastWarnedAt.set(key, now);
      logger.warn("expires soon", { what, name, at: new Date(at).toISOString() });
    }
  }
  await check();
  const timer = setInterval(() => void check(), CHECK_INTERVAL_MS);
  timer.unref();
  return { expiringSoon: () => expiringSoon, stop: () => clearInterval(timer) };
}

/** Returns the certificate paths by flag. */
export function certificateFiles(
  { cert, ca }: Partial<TlsPaths>,
  flags: "tls" | "raft",
): Readonly<Record<string, string>> {
  return {
    ...(cert === undefined ? {} : { [`--${flags}-cert`]: cert }),
    ...(ca === undefined ? {} : { [`--${flags}-ca`]: ca }),
  };
}

/** Empty unless the certificate expires soon. An unreadable file is reported by the code that uses it. */
async function expiryOf(what: string, name: string, nowMs: number): Promise<readonly Expiry[]> {
  try {
    const { validFrom, validTo } = new X509Certificate(await readFile(name));
    const at = Date.parse(validTo);
    return expiresSoon({ at, since: Date.parse(validFrom) }, nowMs) ? [{ what, name, at }] : [];
  } catch {
    return [];
  }
}
