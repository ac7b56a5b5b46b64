// Relates the version of a process to the log formats.

/** A release's minor version is the newest log format that it reads. Meaningful for formats above 12. */
export function readsFormat(version: string | null, format: number): boolean {
  return Number(version?.split(".")[1]) >= format;
}
