// Checks the ext4 file system of an attached image: before it is mounted, and with a write while it is in use.
import { readFile } from "node:fs/promises";
import { basename } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { errorMessage } from "../../../../kernel/errors.ts";
import { ProgramFailure } from "../../../programs/run.ts";
import { CephTimeoutError, DamageError } from "../block-storage.ts";
import type { Commands } from "./commands.ts";
import type { Device } from "./devices.ts";
import { CEPH_COMMAND_MS_MAX, IMAGE_SCAN_MS_MAX, PROBE_MS_MAX } from "./limits.ts";

/** Tasks see only the directory `data` beside it. */
const PROBE_FILE = ".tepui-probe";
/** The block is overwritten in place, so the write needs no free space, and does not wait for the tasks' cached data. */
const WRITE = [
  "dd",
  "if=/dev/zero",
  "bs=4096",
  "count=1",
  "oflag=direct,nofollow",
  "conv=notrunc,fdatasync",
  "status=none",
];
/** See e2fsck(8). Lower codes mean that it has corrected all errors. */
const ERRORS_LEFT = 4;

export async function probe(commands: Commands, device: Device, dir: string): Promise<"healthy" | "damaged"> {
  const errors = await readFile(`${device.root}/sys/fs/ext4/${basename(device.path)}/errors_count`, "utf8");
  if (Number(errors) > 0) return "damaged";
  const [before, startMs] = [await requestsOf(device), performance.now()];
  try {
    await commands.run([...WRITE, `of=${dir}/${PROBE_FILE}`], { timeoutMs: PROBE_MS_MAX });
  } catch (error) {
    if (/Read-only file system|Input\/output error|Structure needs cleaning/.test(errorMessage(error)))
      return "damaged";
    if (/No space left/.test(errorMessage(error))) return "healthy";
    if (!(error instanceof CephTimeoutError)) throw error;
    // While an earlier write still hangs, the timeout comes at once.
    await sleep(Math.max(0, startMs + PROBE_MS_MAX - performance.now()));
    // The device is stalled only if no write has completed, because on a busy one the probe waits its turn.
    if ((await requestsOf(device)).written === before.written)
      throw new CephTimeoutError("its writes to Ceph do not complete");
  }
  return "healthy";
}

/** Replays the journal. Only a file system with recorded errors gets a full check, which makes only the safe repairs. */
export async function checkFileSystem(
  commands: Commands,
  device: Device,
  onErrors?: () => void,
  wait = sleep,
): Promise<void> {
  // Only a full check resets this count, and the probe reads it.
  const hasErrors = /^FS Error count:/m.test(
    await commands.run(["dumpe2fs", "-h", device.path]).catch(() => ""),
  );
  if (hasErrors) onErrors?.();
  const finished = new AbortController();
  try {
    const check = commands.run(["e2fsck", hasErrors ? "-pf" : "-p", device.path], {
      timeoutMs: IMAGE_SCAN_MS_MAX,
    });
    await Promise.race([check, rejectAtStall(device, finished.signal, wait)]);
  } catch (cause) {
    // Skip the check of a clean image that is too new for this e2fsck, because the kernel may support it.
    if (!hasErrors && /unsupported feature/.test(errorMessage(cause))) return;
    const code = cause instanceof ProgramFailure ? cause.exitCode : null;
    if (code === ERRORS_LEFT)
      throw new DamageError(
        'its file system has errors that `e2fsck -p` cannot safely repair. An admin must follow "Repair a file system" in the guide "Volumes on Ceph"',
        { cause },
      );
    if (code === null || code > ERRORS_LEFT) throw cause;
  } finally {
    finished.abort();
  }
}

/** A check may take hours, so its own timeout would reveal a lost link too late. */
async function rejectAtStall(device: Device, signal: AbortSignal, wait: typeof sleep): Promise<never> {
  for (;;) {
    const before = await requestsOf(device);
    await wait(CEPH_COMMAND_MS_MAX, undefined, { signal });
    const { read, written } = await requestsOf(device);
    if (before.pending > 0 && read === before.read && written === before.written)
      throw new CephTimeoutError("the check of its file system hangs, because Ceph does not respond");
  }
}

/** See the kernel's Documentation/block/stat.rst. A discard counts as a write. */
async function requestsOf({ number, root }: Device) {
  const fields = (await readFile(`${root}/sys/dev/block/${number}/stat`, "utf8")).trim().split(/\s+/);
  const field = (index: number) => Number(fields[index] ?? 0);
  return { read: field(0), written: field(4) + field(11), pending: field(8) };
}
