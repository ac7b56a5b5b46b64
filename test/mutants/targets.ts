// The code that `npm run test:mutants` mutates, and the tests that must notice. A file is listed for what it does, and never
// removed because of its score. Files that do one of these things among many others are not listed.

const DELETES_DATA = [
  "src/agents/backups/prune.ts",
  "src/agents/runtimes/containerd/images/prune.ts",
  "src/agents/sandboxes/low-disk.ts",
  "src/agents/volumes/host-volumes.ts",
  "src/agents/volumes/uploads/{apply,conflicts,survey}.ts",
  "src/api/backups/retention.ts",
  "src/api/images/{upload-sweeper,usage}.ts",
  "src/frameworks/docker/core/removal.ts",
  "src/frameworks/docker/images/remove.ts",
  "src/frameworks/docker/lifecycle/{orphaned-layers,prune}.ts",
  "src/frameworks/docker/uploads/collect.ts",
  "src/frameworks/jobs/core/submissions/retention.ts",
  "src/frameworks/services/api/handlers/volumes.ts",
  "src/host/backups/schedule.ts",
  "src/log/snapshots/files.ts",
  "src/state/backups/decide-checks.ts",
  "src/state/named-volumes/decide.ts",
];

const GRANTS_ACCESS = [
  "src/access/{authenticator,authorizer,gate,member-rights,memberships,tokens}.ts",
  "src/agents/http/auth.ts",
  "src/api/auth/{access-gate,master-certificate,own-framework}.ts",
  "src/{api,frameworks}/**/authorization.ts",
  "src/frameworks/docker/hosting/access.ts",
  "src/frameworks/shared/auth/rights.ts",
];

const KILLS_TASKS = [
  "src/agents/runtimes/process/signal-processes.ts",
  "src/agents/sandboxes/disk-eviction.ts",
  "src/agents/supervisor/{draining,termination}.ts",
  "src/frameworks/{docker,jobs}/core/reconciliation.ts",
  "src/frameworks/kubernetes/core/orphans.ts",
  "src/frameworks/services/core/instances/{kill-order,timeouts}.ts",
  "src/state/decide/{agents/removal,framework-removal,tasks}.ts",
  "src/state/scheduling/victims/{candidates,victims}.ts",
];

export const TARGETS = [...DELETES_DATA, ...GRANTS_ACCESS, ...KILLS_TASKS];

export const TESTS = [
  "test/unit/{access,api,state}/**/*.test.ts",
  "test/unit/agents/*.test.ts",
  "test/unit/agents/{backups,http,images,sandboxes,supervisor,volumes}/**/*.test.ts",
  "test/unit/agents/runtimes/process/*.test.ts",
  "test/unit/frameworks/{docker,jobs,shared}/**/*.test.ts",
  "test/unit/frameworks/kubernetes/{core,hosting}/*.test.ts",
  "test/unit/frameworks/services/{,api/,core/,instances/}*.test.ts",
  "test/unit/host/auth/*.test.ts",
  "test/unit/host/log-tools/backup*.test.ts",
  "test/unit/log/{corruption,log,media-errors,snapshot*}.test.ts",
];

/** These would not fit into a mutant's budget. The files of test/suites/full-only.ts do not run either. */
export const SLOW_TESTS = ["**/*.property.test.ts", "**/{interleavings,properties}.test.ts"];
