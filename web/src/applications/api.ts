// The paths of the services framework's applications.

export const REFRESH_MS = 3_000;

/** @param id empty for the list */
export function applicationPath(id: string): string {
  return `services/v2/applications${id.split("/").map(encodeURIComponent).join("/")}`;
}
