// Times that can be compared between processes and with CPU profiles.

/** Milliseconds on the machine's monotonic clock. */
export function now(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}

export function progress(text: string): void {
  console.error(`[${now().toFixed(0)}] ${text}`);
}
