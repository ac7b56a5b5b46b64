// `tepui store reencrypt`: re-encrypts all secrets with the first store key, and says which keys can be dropped.
import { setTimeout as sleep } from "node:timers/promises";
import type { ReencryptionResult } from "../../../contract/calls/store-keys.ts";
import { expectOk } from "../../client/http.ts";
import { clusterTarget, requestLeader } from "../../client/masters.ts";
import type { OperatorFlags } from "../../flags/client-settings.ts";
import { print, printJson } from "../../output/terminal.ts";

const RETRY_MS = 500;

export async function reencrypt(flags: OperatorFlags): Promise<void> {
  const result = await reencryptAll(flags);
  const { current, masters, reencrypted } = result;
  const unused = [...new Set(masters.flatMap(({ keys }) => keys ?? []))].filter((id) => id !== current);
  if (flags.json === true) return printJson({ current, reencrypted, unused });
  print(`All secrets are encrypted with the store key ${current}. Re-encrypted: ${reencrypted}.`);
  if (unused.length > 0)
    print([
      `The masters no longer need ${unused.join(", ")}: you can remove all lines but the first from their key files.`,
      "Keep a copy of those lines for as long as you keep older backups, which still need them.",
    ]);
}

/**
 * Retries until the timeout while the masters' keys differ, because they may not have reloaded their files yet.
 * @throws Error if a secret still needs another key
 */
async function reencryptAll(flags: OperatorFlags): Promise<ReencryptionResult> {
  let target = clusterTarget(flags);
  let reencrypted = 0;
  for (;;) {
    const response = await requestLeader(target, "/tepui/v1/store-keys", { method: "POST" });
    if ([409, 503].includes(response.status) && performance.now() + 2 * RETRY_MS < target.deadlineMs) {
      await sleep(RETRY_MS);
      continue;
    }
    const result = JSON.parse(expectOk(response)) as ReencryptionResult;
    reencrypted += result.reencrypted;
    target = clusterTarget(flags);
    if (result.reencrypted > 0) continue;
    const others = result.used.filter(({ id }) => id !== result.current).map(({ id }) => id);
    if (others.length === 0) return { ...result, reencrypted };
    throw new Error(
      `the leader cannot decrypt ${result.unreadable.join(", ")}: add the store key ${others.join(", ")} to every master's key file, or replace or delete these secrets`,
    );
  }
}
