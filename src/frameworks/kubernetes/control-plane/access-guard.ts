// An authorization webhook beside each API server. An API server that is cut off goes on deciding by the bindings that it
// has cached, so a revoked kubeconfig could read its caches. The webhook denies kubeconfigs while that may be the case.
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { createHttpServer } from "../../../http/server.ts";
import { delay } from "../../../kernel/concurrency/timers.ts";
import type { PlatformClock } from "../../sdk/index.ts";
import { GUARD_CONFIRMED_MS, GUARD_WAIT_MS, READINESS_POLL_MS } from "./limits.ts";

const REVIEW = { apiVersion: "authorization.k8s.io/v1", kind: "SubjectAccessReview" };
/** Leaves the decision to RBAC. */
const NO_OPINION = { allowed: false };
const DENIAL = {
  allowed: false,
  denied: true,
  reason:
    "this API server is cut off from Tepui's masters, and cannot tell whether the kubeconfig is revoked",
};

export interface AccessGuard {
  readonly port: number;
  close(): Promise<void>;
}

/** @param probe whether a revocation would reach the API server now; never rejects */
export async function startAccessGuard(
  clock: PlatformClock,
  probe: () => Promise<boolean>,
): Promise<AccessGuard> {
  const isCurrent = sharedConfirmation(clock, probe);
  const server = createHttpServer({}, (request, response) => {
    request.resume();
    void isCurrent().then((current) => {
      response.setHeader("Content-Type", "application/json");
      response.end(JSON.stringify({ ...REVIEW, status: current ? NO_OPINION : DENIAL }));
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    port: (server.address() as AddressInfo).port,
    close: async () => server.close().closeAllConnections(),
  };
}

/** Concurrent requests share one series of probes. */
function sharedConfirmation(clock: PlatformClock, probe: () => Promise<boolean>): () => Promise<boolean> {
  let confirmedUntil = Number.NEGATIVE_INFINITY;
  let pending: Promise<boolean> | undefined;
  async function confirm(): Promise<boolean> {
    const deadline = clock.monotonicMs() + GUARD_WAIT_MS;
    for (let now = clock.monotonicMs(); now >= confirmedUntil; now = clock.monotonicMs()) {
      if (now >= deadline) return false;
      if (await probe()) confirmedUntil = now + GUARD_CONFIRMED_MS;
      else await delay(clock, READINESS_POLL_MS);
    }
    return true;
  }
  return () => {
    pending ??= confirm().finally(() => {
      pending = undefined;
    });
    return pending;
  };
}
