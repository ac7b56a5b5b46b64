// The files that only `npm run test:full` runs. CI runs all others, and so every new file.

/** `npm test` runs these only if an argument selects them. */
export const FULL_ONLY_UNIT: readonly string[] = [
  "simulations/omega/experiment.test.ts",
  "test/unit/agents/runtimes/containerd/repository.test.ts",
  "test/unit/api/mutated-calls.test.ts",
  "test/unit/cli/commands/debug.test.ts",
  "test/unit/host/read-replica/on-demand.test.ts",
  "test/unit/master/archive.test.ts",
  "test/unit/state/checkpoint/{task-memory,walk}.test.ts",
  "test/unit/state/decide/entry-limits.test.ts",
  "test/unit/state/no-starvation.property.test.ts",
];

export const FULL_ONLY_SYSTEM: readonly string[] = [
  "test/docker/{differential,project,restore}.test.ts",
  "test/kubernetes/{failures,restore,up,workloads}.test.ts",
  "test/system/{application,cloud,java,limits,load,network}/**",
  "test/system/agents/{draining,full-disk,hosted-runtime,kills,layers,misconfiguration,recovery}.test.ts",
  "test/system/cli/{addresses,operator-commands,shutdown,simulate,slow-servers,up-signals}.test.ts",
  "test/system/containers/{cluster-network,firewall,nft-versions,pods,proxy,termination}.test.ts",
  "test/system/continuity/all-events.test.ts",
  "test/system/doctor/**",
  "test/system/images/cluster-images.test.ts",
  "test/system/logs/old-agent.test.ts",
  "test/system/manual/{secured,up}.test.ts",
  "test/system/namespaces/services.test.ts",
  "test/system/packaging/{npm-package,system-packages}.test.ts",
  "test/system/replication/{clock-jumps,mutants,network-faults,recover,replay,restore,restored-follower}.test.ts",
  "test/system/replication/{simulated-cluster,truncated-logs,wiped-initial-member}.test.ts",
  "test/system/runtimes/{agent-cgroups,container-options,image-config}.test.ts",
  "test/system/scheduling/offer-policy.test.ts",
  "test/system/security/{oidc-login,rotation,secured-cluster,setup}.test.ts",
  "test/system/services/{config-files,diagnosis,http-routing}.test.ts",
  "test/system/upgrades/workloads.test.ts",
  "test/system/web-ui/{errands,namespaces,task-page}.test.ts",
];
