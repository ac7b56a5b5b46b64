// The files that only `npm run test:full` runs. CI runs all others, and so every new file.
export const FULL_ONLY: readonly string[] = [
  "test/system/continuity/all-events.test.ts",
  "test/system/load/**",
];
