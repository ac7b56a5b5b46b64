// A certificate is valid only for as long as its CA, so a renewal first checks the CAs.
import { X509Certificate } from "node:crypto";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { CERTIFICATE_DAYS } from "../../../http/ca.ts";
import { shellWord } from "../../../kernel/text/shell-word.ts";
import { printNotice } from "../../output/terminal.ts";

const DAY_MS = 86_400_000;

/** Warns if a CA expires before the new certificates. @throws Error if one has expired */
export async function checkCaLifetimes(dir: string, nowMs: number): Promise<void> {
  const expiryOf = async (file: string) =>
    Date.parse(new X509Certificate(await readFile(join(dir, "authority", file))).validTo);
  const atMs = Math.min(await expiryOf("ca.pem"), await expiryOf("raft-ca.pem"));
  const [date, rotate] = [new Date(atMs).toISOString(), `tepui rotate ca ${shellWord(dir)}`];
  if (atMs <= nowMs)
    throw new Error(
      `the cluster's CA expired at ${date}. To replace it, run \`${rotate} trust\` and then \`${rotate} reissue --force\``,
    );
  if (atMs < nowMs + CERTIFICATE_DAYS * DAY_MS)
    printNotice(
      `the cluster's CA expires at ${date}, and the new certificates with it. To replace it, begin with \`${rotate} trust\``,
    );
}
