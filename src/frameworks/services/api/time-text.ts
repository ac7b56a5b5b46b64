// Formats timestamps as Marathon does.
export function timeText(wallMs: number): string {
  return new Date(wallMs).toISOString();
}
