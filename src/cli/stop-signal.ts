// Detects when a foreground command should stop: on Ctrl-C, on SIGTERM, or when its parent process exits.

/** Resolves on SIGINT, on SIGTERM, or when the IPC channel to the parent closes. A second Ctrl-C exits immediately. */
export function untilStopped(): Promise<"SIGINT" | "SIGTERM" | "orphaned"> {
  return new Promise((resolve) => {
    process.once("SIGINT", () => {
      process.once("SIGINT", () => process.exit(130));
      resolve("SIGINT");
    });
    process.once("SIGTERM", () => resolve("SIGTERM"));
    process.once("disconnect", () => resolve("orphaned"));
    if (process.send !== undefined && !process.connected) resolve("orphaned");
  });
}
