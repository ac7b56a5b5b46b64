/** How many test files with real processes may run at a time. Each has its own range of ports. */
export const CONCURRENT_FILES = Number(process.env.TEPUI_TEST_WORKERS ?? 3);
