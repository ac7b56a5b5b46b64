// Converts the exit codes of shells and runc to a wait(2) status.

/** The wait status for SIGKILL. Also used when the exit status is unknown (shim killed, host rebooted). */
export const WAIT_STATUS_KILLED = 9;

const SIGNAL_BASE = 128;
const HIGHEST_SIGNAL = 64;

/**
 * Shells and runc report termination by signal N as 128 + N. A program that exits with such a code is indistinguishable
 * and is treated as signaled.
 * @param code 0 to 255
 */
export function waitStatusOfCode(code: number): number {
  const signal = code - SIGNAL_BASE;
  return signal > 0 && signal <= HIGHEST_SIGNAL ? signal : code * 256;
}
