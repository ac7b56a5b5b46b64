// Normalizes the paths of mounts.

/** Removes empty and `.` components. Returns null if the path is empty, or contains `..` or control characters. */
export function normalizeTarget(containerPath: string): string | null {
  if (/\p{Cc}/u.test(containerPath)) return null;
  const parts = containerPath.split("/").filter((part) => part !== "" && part !== ".");
  if (parts.length === 0 || parts.includes("..")) return null;
  return (containerPath.startsWith("/") ? "/" : "") + parts.join("/");
}
