// A history that is still filling looks like a leak. With these values, the histories are full after the warm-up.
export const SMALL_BOUNDS: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  "state/limits.ts": { COMPLETED_TASKS_MAX: 10, COMPLETED_FRAMEWORKS_MAX: 2, RECENT_CHANGES_MAX: 200 },
  "state/change-ids/limits.ts": { CHANGE_ID_RETENTION_MS: 20_000, CHANGE_IDS_MAX: 200 },
  "state/accounting/limits.ts": { ACCOUNTING_WORKLOADS_MAX: 5, ACCOUNTING_USERS_MAX: 2 },
  "state/network/limits.ts": {
    VIRTUAL_ADDRESS_UNUSED_MS_MIN: 60_000,
    VIRTUAL_ADDRESS_UNUSED_MS_MAX: 60_000,
    VIRTUAL_ADDRESS_RENEWAL_MS: 20_000,
    ADDRESS_COLLECTION_MS: 10_000,
  },
  "contract/usage/limits.ts": { USAGE_HISTORY_BYTES_MAX: 8_192 },
  "host/auth/principal-cache.ts": { CACHE_ENTRIES_MAX: 10 },
  "frameworks/services/core/limits.ts": { DELETED_SPECS_MAX: 2 },
  "kernel/histogram.ts": { RECENT_MAX: 20 },
  "agents/limits.ts": {
    SANDBOXES_RETAINED_MAX: 30,
    SANDBOX_SWEEP_MS: 10_000,
    AGENT_COMPLETED_FRAMEWORKS_MAX: 4,
    AGENT_COMPLETED_EXECUTORS_MAX: 5,
    AGENT_COMPLETED_TASKS_MAX: 5,
  },
  "frameworks/jobs/core/limits.ts": { FINISHED_SUBMISSIONS_MAX: 3, RESULT_MS_MIN: 30_000 },
  "frameworks/docker/events/limits.ts": { EVENTS_RETAINED_MAX: 20 },
  "frameworks/docker/streams/limits.ts": { DOCKER_EXEC_RETENTION_MS: 20_000 },
  "frameworks/kubernetes/etcd/limits.ts": { HISTORY_REVISIONS_MAX: 200 },
};

/** Returns the source text with other values for these constants. @throws Error if it lacks one of them */
export function withConstants(source: string, constants: Readonly<Record<string, number>>): string {
  return Object.entries(constants).reduce((text, [name, value]) => {
    const declaration = new RegExp(`const ${name} = [^;]+;`);
    if (!declaration.test(text)) throw new Error(`the constant ${name} has moved; update SMALL_BOUNDS`);
    return text.replace(declaration, `const ${name} = ${value};`);
  }, source);
}
