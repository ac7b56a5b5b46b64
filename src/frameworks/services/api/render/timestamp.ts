// Formats timestamps as Marathon does.
export function toTimestamp(wallMs: number): string {
  return new Date(wallMs).toISOString();
}
