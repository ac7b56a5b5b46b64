// Reads the point in time in a URL.

/** Returns null for the present and for a log index. */
export function wallTimeOf(at: string): number | null {
  const ms = /^\d{13}$/.test(at) ? Number(at) : /^\d*$/.test(at) ? Number.NaN : Date.parse(at);
  return Number.isNaN(ms) ? null : ms;
}
