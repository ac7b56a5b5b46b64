// Reads OOM kills from the kernel's log, which alone names the limit that caused each. The log is rate-limited, and reading
// it usually needs root.
import { closeSync, constants, openSync, readSync } from "node:fs";
import { hasCode } from "../../kernel/errors.ts";
import { KERNEL_LOG_RECORDS_MAX } from "../usage/limits.ts";

/** A read of /dev/kmsg fails if the record does not fit. */
const RECORD_BYTES = 8_192;
/** See mem_cgroup_print_oom_context in the kernel's mm/memcontrol.c. */
const OOM_RECORD = /;oom-kill:.*?,(?:oom_memcg=([^,]*)|global_oom),task_memcg=([^,]*)/;

/**
 * The path of the cgroup that ran out of memory at the victim's last logged kill, or "/" for the machine.
 * @param victim the last components of a cgroup's path, with a leading slash. Its descendants count too.
 */
export function exhaustedCgroupOf(
  victim: string,
  records: readonly string[] = readOomRecords(),
): string | undefined {
  const kill = records
    .map((record) => OOM_RECORD.exec(record))
    .findLast((match) => `${match?.[2]}/`.includes(`${victim}/`));
  return kill ? (kill[1] ?? "/") : undefined;
}

function readOomRecords(): readonly string[] {
  const records: string[] = [];
  const buffer = Buffer.alloc(RECORD_BYTES);
  let file: number | undefined;
  for (let count = 0; count < KERNEL_LOG_RECORDS_MAX; count++) {
    try {
      file ??= openSync("/dev/kmsg", constants.O_RDONLY | constants.O_NONBLOCK);
      const record = buffer.toString("latin1", 0, readSync(file, buffer));
      if (record === "") break;
      if (record.includes(";oom-kill:")) records.push(record);
    } catch (error) {
      // EPIPE means that a record was overwritten, and EAGAIN is the end of the log.
      if (!hasCode(error, "EPIPE")) break;
    }
  }
  if (file !== undefined) closeSync(file);
  return records;
}
