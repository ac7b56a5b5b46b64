// The code that `npm run test:mutants` mutates, and the tests that must notice.
import { globSync } from "node:fs";
import { ROOT } from "./sandbox.ts";

/** The code in which a bug costs most. A file belongs here if its main job is such a decision, whatever its score. */
export const CRITICAL_CODE: Readonly<Record<string, readonly string[]>> = {
  "stops or replaces tasks": [
    "src/state/scheduling/victims/*.ts",
    "src/state/scheduling/grants/advance.ts",
    "src/state/decide/{tasks,retention,framework-removal}.ts",
    "src/state/decide/agents/{reconcile,removal,removal-rate}.ts",
    "src/state/budgets/*.ts",
    "src/state/pools/sizing/{cloud-report,lifecycle,machines,resize,states,tenants,vacancy}.ts",
    "src/{state/drains/decide,api/drains/runner}.ts",
    "src/agents/supervisor/{termination,draining}.ts",
    "src/agents/sandboxes/{disk-rules,disk-eviction,inode-eviction}.ts",
    "src/agents/oversubscription/{policy,eviction}.ts",
    "src/frameworks/services/core/instances/*.ts",
    "src/frameworks/services/core/preemption/budgets.ts",
    "src/frameworks/jobs/core/{runs,retry}.ts",
    "src/frameworks/docker/core/lost-agents.ts",
    "src/frameworks/kubernetes/core/orphans.ts",
  ],
  "holds resources": ["src/state/scheduling/{holds,restarts}/*.ts"],
  "deletes data": [
    "src/state/named-volumes/{decide,reclaim}.ts",
    "src/api/{backups/retention,ceph/deletions,images/upload-sweeper}.ts",
    "src/agents/{volumes/volumes,backups/prune}.ts",
    "src/agents/sandboxes/{low-disk,log-limit}.ts",
    "src/log/archive/archive.ts",
    "src/kernel/retention/*.ts",
    "src/frameworks/runtime/history-pruner.ts",
    "src/frameworks/jobs/core/{history,submissions/retention}.ts",
    "src/frameworks/docker/{core/removal,lifecycle/prune,uploads/collect}.ts",
    "src/frameworks/{docker,services/core}/state/deleted-namespaces.ts",
  ],
  "grants access": [
    "src/access/*.ts",
    "src/state/visibility/*.ts",
    "src/state/decide/{tokens,token-expiry}.ts",
    "src/api/auth/*.ts",
    "src/api/*/authorization.ts",
    "src/frameworks/{shared,services/api}/auth/*.ts",
    "src/frameworks/{jobs/api,kubernetes/api,docker/containers}/authorization.ts",
  ],
  "accounts for usage": ["src/{state,api}/accounting/*.ts"],
};

export const TESTS = ["test/{unit,common}/**/*.test.ts", "simulations/**/*.test.ts"];

/** These test other code, or would not fit into a mutant's budget. An entry can only lower the score. */
export const SKIPPED_TESTS = [
  "test/unit/{allocator,bench,cli,contract,debugger,dns,docs,files,http,placement,raft,suites,testkit,ui,whatif}/**",
  "test/unit/agents/{checks,cluster-network,fetcher,files,gpus,images,networks,runtimes,usage}/**",
  "test/unit/host/{bundle,config,dns,doctor,log-tools,network,node,read-replica,tls}/**",
  "test/unit/frameworks/{custom,sdk,docker/build,docker/streams,services/definitions}/**",
  "test/unit/frameworks/docker/uploads/{faults,interleavings,kinds}.test.ts",
  "test/unit/{frameworks/runtime/scheduler,state/checkpoint/walk,api/http/large-bodies}.test.ts",
  "test/unit/frameworks/kubernetes/{control-plane,etcd,executors,load-balancers,network,node,pki}/**",
  "simulations/{mutants,omega,soak}/**",
  "simulations/worlds/{backups,ceph,raft,years}/**",
];

/** The code that carries such decisions out. With the code above, it is what `--since` looks at. */
export const ACTING_CODE = [
  "src/state/{decide,drains,images,named-volumes,namespaces,pools,restore}/**/*.ts",
  "src/api/{backups,ceph,drains,endpoints,operator,pools,store}/**/*.ts",
  "src/agents/{backups,identity,registration,sandboxes,supervisor,volumes}/**/*.ts",
  "src/contract/{drains,pools}/*.ts",
  "src/frameworks/{services,jobs}/{api,core}/**/*.ts",
  "src/frameworks/docker/{core,lifecycle,uploads,volumes}/**/*.ts",
  "src/cli/commands/docker/**/*.ts",
];

export function targetFiles(
  globs: readonly string[] = Object.values(CRITICAL_CODE).flat(),
): readonly string[] {
  return globSync([...globs], { cwd: ROOT }).sort();
}
