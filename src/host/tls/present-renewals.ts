// Shows an agent's renewed certificate to the leader. The agent's connection outlasts a renewal, so the leader would
// otherwise know only the previous certificate, and warn of its expiry.
import type { Trust } from "../../http/client.ts";

const CHECK_INTERVAL_MS = 5_000;

/**
 * @param present sends the leader a request, and resolves to whether the leader has authenticated it
 * @returns a function that stops the checks
 */
export function presentRenewals(current: () => Trust["cert"], present: () => Promise<boolean>): () => void {
  let presented = current();
  async function check(): Promise<void> {
    const cert = current();
    if (cert !== presented && (await present().catch(() => false))) presented = cert;
  }
  const timer = setInterval(() => void check(), CHECK_INTERVAL_MS);
  timer.unref();
  return () => clearInterval(timer);
}
