// The files that share one cluster, in the order in which they run. The disruptive ones come last.

export const SHARING_FILES: readonly string[] = [
  "test/system/application/two-teams.test.ts",
  "test/docker/storage.test.ts",
  // Restarts the agents.
  "test/docker/networks.test.ts",
  // Leaves an agent drained.
  "test/system/backups/workloads.test.ts",
];
