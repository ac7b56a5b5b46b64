// Admits the work that uses shares. A share can hang right after its probe, so such work has slots of its own. They bound
// the threads that it can block: a quarter for one share, and half for all of them.
import type { Shares } from "../ports.ts";
import { directoryProblem } from "../runtimes/directory-service.ts";
import { isDirectoryUser, waitForUser } from "../runtimes/host-users.ts";
import { untilAborted } from "../until-aborted.ts";
import { findShares, type PathOnShare } from "./find-share.ts";
import { SHARE_RECHECK_MS } from "./limits.ts";
import { assertResponds, probe, shareProblem, untilResponds } from "./probes.ts";

const NODE_THREADS_DEFAULT = 4;

interface Claim {
  readonly paths: readonly PathOnShare[];
  grant(): void;
}

export class HostShares implements Shares {
  readonly isDirectoryUser = isDirectoryUser;
  readonly waitForUser = waitForUser;
  readonly #threads = Number(process.env.UV_THREADPOOL_SIZE) || NODE_THREADS_DEFAULT;
  readonly #waiting = new Set<Claim>();
  readonly #holders = new Set<Claim>();

  problem(): string | undefined {
    return [shareProblem(), directoryProblem()].filter(Boolean).join(", and ") || undefined;
  }

  async isAnyOnShare(paths: readonly string[]): Promise<boolean> {
    return (await findShares(paths)).length > 0;
  }

  async assertResponsive(paths: readonly string[]): Promise<void> {
    await Promise.all(paths.map(assertResponds));
  }

  async untilResponsive(paths: readonly string[], signal: AbortSignal): Promise<void> {
    await untilAborted(Promise.all(paths.map((path) => untilResponds(path, signal))), signal);
  }

  async acquire(paths: readonly string[], signal: AbortSignal): Promise<() => void> {
    await this.untilResponsive(paths, signal);
    const found = await findShares(paths);
    signal.throwIfAborted();
    return await new Promise((resolve, reject) => {
      const claim: Claim = { paths: found, grant: () => resolve(this.#hold(claim)) };
      this.#waiting.add(claim);
      signal.addEventListener("abort", () => this.#waiting.delete(claim) && reject(signal.reason));
      this.#grantNext();
    });
  }

  #hold(claim: Claim): () => void {
    this.#waiting.delete(claim);
    this.#holders.add(claim);
    // If the holder blocks, these probes report the reason.
    const timer = setInterval(() => claim.paths.map(probe), SHARE_RECHECK_MS).unref();
    return () => {
      clearInterval(timer);
      this.#holders.delete(claim);
      this.#grantNext();
    };
  }

  #grantNext(): void {
    for (const claim of this.#waiting) {
      if (this.#holders.size >= this.#threads / 2) return;
      if (claim.paths.every(({ share }) => this.#holdersOf(share.device) < this.#threads / 4)) claim.grant();
    }
  }

  #holdersOf(device: string): number {
    return [...this.#holders].filter(({ paths }) => paths.some(({ share }) => share.device === device))
      .length;
  }
}
