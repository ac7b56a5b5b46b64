// Node has only a few threads for all file system calls, and cannot interrupt them. So before the agent touches a path on
// a share, a child process does. All callers that wait for one path use the same process.
import { setTimeout as sleep } from "node:timers/promises";
import { attempt } from "../programs/run.ts";
import { RuntimeFailure } from "../runtime.ts";
import type { MountEntry } from "../runtimes/mount-points.ts";
import { findShare, isCephVolume, listShares, type PathOnShare } from "./find-share.ts";
import { SHARE_PROBES_MAX, SHARE_RECHECK_MS, SHARE_RESPONSE_MS } from "./limits.ts";

interface Probe extends PathOnShare {
  /** An error such as ENOENT is a response too. False if the share was unmounted first. */
  readonly response: Promise<boolean>;
  /** Like `response`, but false once the probe is overdue. */
  readonly timelyResponse: Promise<boolean>;
  readonly startedAt: number;
}

/** These belong to the process, like the threads that they protect. */
const running = new Set<Probe>();

export class UnresponsiveShare extends RuntimeFailure {
  constructor(share: MountEntry) {
    super("volume-unavailable", describe(share));
  }
}

function describe({ type, point }: MountEntry): string {
  return `the file system at ${point} (${type}) does not respond`;
}

/** Describes the shares whose probes are overdue, if there are any. */
export function shareProblem(): string | undefined {
  const overdue = [...running].filter(({ startedAt }) => performance.now() - startedAt >= SHARE_RESPONSE_MS);
  return [...new Set(overdue.map(({ share }) => describe(share)))].sort().join(", and ") || undefined;
}

/** At the limit, the result is the probe of another path on the same share. */
export function probe(wanted: PathOnShare): Probe {
  const others = [...running].filter(({ share }) => share.device === wanted.share.device);
  return others.find(({ path }) => path === wanted.path) ?? others[SHARE_PROBES_MAX - 1] ?? start(wanted);
}

/**
 * statfs(2) asks the server even if the path is cached, and it triggers an automount. A file system on a block device
 * responds to it from memory, so there only a direct read reaches the server.
 */
function commandOf({ share, path }: PathOnShare): readonly string[] {
  if (isCephVolume(share)) return ["dd", `if=${share.source}`, "iflag=direct", "bs=4096", "count=1"];
  const paths = path.startsWith(`${share.point}/`) ? [share.point, path] : [path];
  return ["stat", "-f", "--", ...paths];
}

function start({ share, path }: PathOnShare): Probe {
  const unmounted = new AbortController();
  const timer = setInterval(async () => {
    if (!(await listShares()).some(({ device }) => device === share.device)) unmounted.abort();
  }, SHARE_RECHECK_MS).unref();
  const options = { cwd: "/", timeoutMs: Number.POSITIVE_INFINITY, signal: unmounted.signal };
  const response = attempt(commandOf({ share, path }), options)
    .then(
      ({ code }) => code !== null,
      () => !unmounted.signal.aborted,
    )
    .finally(() => {
      clearInterval(timer);
      running.delete(started);
    });
  const timelyResponse = Promise.race([response, sleep(SHARE_RESPONSE_MS, false, { ref: false })]);
  const started: Probe = { share, path, response, timelyResponse, startedAt: performance.now() };
  running.add(started);
  return started;
}

/** Resolves when the path responds or is on no share. After an abort, it starts no further probe. */
export async function untilResponds(path: string, signal: AbortSignal): Promise<void> {
  for (let found = await findShare(path); found !== undefined; found = await findShare(path)) {
    signal.throwIfAborted();
    const used = probe(found);
    if ((await used.response) && used.path === found.path) return;
  }
}

/** For work that cannot wait. @throws UnresponsiveShare, at once if the probe is overdue already */
export async function assertResponds(path: string | PathOnShare): Promise<void> {
  const found = typeof path === "string" ? await findShare(path) : path;
  while (found !== undefined) {
    const used = probe(found);
    if (!(await used.timelyResponse)) throw new UnresponsiveShare(found.share);
    if (used.path === found.path) return;
  }
}
