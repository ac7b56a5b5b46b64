// The top-level commands, grouped as in `tepui help --all`. Each is loaded on demand, because together they import
// nearly all of Tepui.
import type { Command } from "commander";

export interface CommandEntry {
  readonly name: string;
  /** One line for the list of commands. The command's own `--help` has the full description. */
  readonly summary: string;
  /** Everything after the first argument is another program's command line, including flags. */
  readonly isPrefix?: true;
  load(): Promise<Command>;
}

export interface CommandGroup {
  readonly title: string;
  readonly commands: readonly CommandEntry[];
}

export const COMMAND_GROUPS: readonly CommandGroup[] = [
  {
    title: "Getting started",
    commands: [
      {
        name: "up",
        summary: "start a local development cluster",
        load: async () => (await import("./dev/up.ts")).upCommand(),
      },
      {
        name: "state",
        summary: "show an overview of the cluster",
        load: async () => (await import("./cluster/state.ts")).stateCommand(),
      },
      {
        name: "run",
        summary: "run a single task and stream its output",
        load: async () => (await import("./task/run.ts")).runCommand(),
      },
    ],
  },
  {
    title: "Services and jobs",
    commands: [
      {
        name: "apply",
        summary: "release the services and jobs defined in files",
        load: async () => (await import("./app/apply.ts")).applyCommand(),
      },
      {
        name: "app",
        summary: "list, roll back and remove applications, and open a console",
        load: async () => (await import("./app/app.ts")).appCommand(),
      },
      {
        name: "service",
        summary: "deploy, scale, update and roll back services",
        load: async () => (await import("./service/service.ts")).serviceCommand(),
      },
      {
        name: "rebalance",
        summary: "spread the instances of services over zones and agents again",
        load: async () => (await import("./service/rebalance.ts")).rebalanceCommand(),
      },
      {
        name: "job",
        summary: "run batch jobs once, on a schedule or after other jobs",
        load: async () => (await import("./job/job.ts")).jobCommand(),
      },
      {
        name: "docker",
        summary: "use Docker's tools with the cluster",
        load: async () => (await import("./docker/docker.ts")).dockerCommand(),
      },
      {
        name: "kubernetes",
        summary: "run Kubernetes clusters on the shared agents",
        load: async () => (await import("./kubernetes/kubernetes.ts")).kubernetesCommand(),
      },
      {
        name: "network",
        summary: "manage networks and virtual addresses",
        load: async () => (await import("./cluster/network.ts")).networkCommand(),
      },
      {
        name: "volume",
        summary: "list, create and remove named volumes",
        load: async () => (await import("./cluster/volume.ts")).volumeCommand(),
      },
      {
        name: "image",
        summary: "manage the images that the cluster stores",
        load: async () => (await import("./cluster/image.ts")).imageCommand(),
      },
      {
        name: "layer",
        summary: "list and remove the writable layers of containers",
        load: async () => (await import("./cluster/layer.ts")).layerCommand(),
      },
      {
        name: "orphans",
        summary: "list what a restore has kept without its definition",
        load: async () => (await import("./cluster/orphans.ts")).orphansCommand(),
      },
      {
        name: "secret",
        summary: "manage the secrets of services and jobs",
        load: async () => (await import("./auth/secret.ts")).secretCommand(),
      },
      {
        name: "dns",
        summary: "list and resolve the DNS names of tasks",
        load: async () => (await import("./cluster/dns.ts")).dnsCommand(),
      },
    ],
  },
  {
    title: "Tasks",
    commands: [
      {
        name: "ps",
        summary: "list tasks",
        load: async () => (await import("./task/ps.ts")).psCommand(),
      },
      {
        name: "logs",
        summary: "print a task's output",
        load: async () => (await import("./task/logs.ts")).logsCommand(),
      },
      {
        name: "top",
        summary: "show the resource usage of tasks",
        load: async () => (await import("./task/top.ts")).topCommand(),
      },
      {
        name: "exec",
        summary: "run a command in a task's container",
        isPrefix: true,
        load: async () => (await import("./task/exec.ts")).execCommand(),
      },
      {
        name: "attach",
        summary: "attach to a task's terminal or output",
        load: async () => (await import("./task/attach.ts")).attachCommand(),
      },
      {
        name: "cp",
        summary: "copy files to or from a task",
        load: async () => (await import("./task/cp.ts")).cpCommand(),
      },
      {
        name: "stop",
        summary: "stop running tasks",
        load: async () => (await import("./task/stop.ts")).stopCommand(),
      },
    ],
  },
  {
    title: "Cluster management",
    commands: [
      {
        name: "members",
        summary: "list, add and remove masters",
        load: async () => (await import("./cluster/members.ts")).membersCommand(),
      },
      {
        name: "agents",
        summary: "list, invite, deactivate and drain agents",
        load: async () => (await import("./cluster/agents.ts")).agentsCommand(),
      },
      {
        name: "pool",
        summary: "manage pools of machines that come and go",
        load: async () => (await import("./pool/pool.ts")).poolCommand(),
      },
      {
        name: "maintenance",
        summary: "schedule, list and end maintenance windows",
        load: async () => (await import("./cluster/maintenance.ts")).maintenanceCommand(),
      },
      {
        name: "frameworks",
        summary: "list and tear down frameworks",
        load: async () => (await import("./cluster/frameworks.ts")).frameworksCommand(),
      },
      {
        name: "roles",
        summary: "list roles and their resources",
        load: async () => (await import("./cluster/roles.ts")).rolesCommand(),
      },
      {
        name: "quota",
        summary: "manage the resource guarantees and limits of roles",
        load: async () => (await import("./cluster/quota.ts")).quotaCommand(),
      },
      {
        name: "usage",
        summary: "show CPU, memory and GPU hours by namespace, user or job",
        load: async () => (await import("./cluster/usage.ts")).usageCommand(),
      },
      {
        name: "weights",
        summary: "manage the fair-share weights of roles",
        load: async () => (await import("./cluster/weights.ts")).weightsCommand(),
      },
      {
        name: "log-forwarding",
        summary: "send the output of all tasks to an OTLP or syslog collector",
        load: async () => (await import("./task/log-forwarding.ts")).logForwardingCommand(),
      },
      {
        name: "store",
        summary: "read and write the key-value store",
        load: async () => (await import("./cluster/store.ts")).storeCommand(),
      },
    ],
  },
  {
    title: "Authentication and authorization",
    commands: [
      {
        name: "login",
        summary: "log in to a cluster",
        load: async () => (await import("./auth/login.ts")).loginCommand(),
      },
      {
        name: "logout",
        summary: "log out of a cluster",
        load: async () => (await import("./auth/login.ts")).logoutCommand(),
      },
      {
        name: "can-i",
        summary: "check whether you have a permission",
        load: async () => (await import("./auth/can-i.ts")).canICommand(),
      },
      {
        name: "namespace",
        summary: "separate teams, with their members, quota and workload policy",
        load: async () => (await import("./namespace/namespace.ts")).namespaceCommand(),
      },
      {
        name: "tokens",
        summary: "create, list and revoke API tokens",
        load: async () => (await import("./auth/tokens.ts")).tokensCommand(),
      },
      {
        name: "certificates",
        summary: "list and revoke client certificates",
        load: async () => (await import("./auth/certificates.ts")).certificatesCommand(),
      },
    ],
  },
  {
    title: "Troubleshooting",
    commands: [
      {
        name: "doctor",
        summary: "check a machine or a cluster for problems",
        load: async () => (await import("./doctor/doctor.ts")).doctorCommand(),
      },
      {
        name: "bundle",
        summary: "create a support bundle with a redacted log",
        load: async () => (await import("./log/bundle.ts")).bundleCommand(),
      },
      {
        name: "why",
        summary: "explain why a service, job or task is not running",
        load: async () => (await import("./explain/why.ts")).whyCommand(),
      },
      {
        name: "queue",
        summary: "list the waiting work, and when it will start",
        load: async () => (await import("./explain/queue.ts")).queueCommand(),
      },
      {
        name: "events",
        summary: "list what happened, and who changed what",
        load: async () => (await import("./explain/events.ts")).eventsCommand(),
      },
      {
        name: "debug",
        summary: "step through a cluster's history",
        load: async () => (await import("./debug/debug.ts")).debugCommand(),
      },
      {
        name: "whatif",
        summary: "replay the event log with other settings, agents or files",
        load: async () => (await import("./explain/whatif.ts")).whatifCommand(),
      },
    ],
  },
  {
    title: "Backup and recovery",
    commands: [
      {
        name: "log",
        summary: "inspect and verify the event log, and export backups",
        load: async () => (await import("./log/log.ts")).logCommand(),
      },
      {
        name: "restore",
        summary: "create a new cluster from a backup",
        load: async () => (await import("./log/restore.ts")).restoreCommand(),
      },
      {
        name: "recover",
        summary: "rebuild a cluster that has permanently lost its quorum",
        load: async () => (await import("./log/recover.ts")).recoverCommand(),
      },
    ],
  },
  {
    title: "Installation and daemons",
    commands: [
      {
        name: "setup",
        summary: "generate certificates, settings and systemd units",
        load: async () => (await import("./install/setup.ts")).setupCommand(),
      },
      {
        name: "upgrade",
        summary: "check and finalize an upgrade of the cluster",
        load: async () => (await import("./upgrade/upgrade.ts")).upgradeCommand(),
      },
      {
        name: "rotate",
        summary: "replace a cluster's store key or CAs",
        load: async () => (await import("./install/rotate.ts")).rotateCommand(),
      },
      {
        name: "join",
        summary: "join this machine to a cluster as an agent",
        load: async () => (await import("./install/join.ts")).joinCommand(),
      },
      {
        name: "leave",
        summary: "drain this machine's agent before the machine stops",
        load: async () => (await import("./install/leave.ts")).leaveCommand(),
      },
      {
        name: "master",
        summary: "run a master",
        load: async () => (await import("./daemons/master.ts")).masterCommand(),
      },
      {
        name: "agent",
        summary: "run an agent",
        load: async () => (await import("./daemons/agent.ts")).agentCommand(),
      },
      {
        name: "services",
        summary: "run the scheduler for services and jobs (Marathon API)",
        load: async () => (await import("./daemons/services.ts")).servicesCommand(),
      },
      {
        name: "ingress",
        summary: "run a load balancer for services",
        load: async () => (await import("./daemons/ingress.ts")).ingressCommand(),
      },
    ],
  },
  {
    title: "Tools",
    commands: [
      {
        name: "simulate",
        summary: "run a simulated cluster for testing frameworks",
        load: async () => (await import("./dev/simulate.ts")).simulateCommand(),
      },
      {
        name: "spark",
        summary: "set up Apache Spark to run on Tepui",
        load: async () => (await import("./install/spark.ts")).sparkCommand(),
      },
      {
        name: "completion",
        summary: "print a completion script for bash, zsh or fish",
        load: async () => (await import("./completion/completion.ts")).completionCommand(COMMANDS),
      },
      {
        name: "version",
        summary: "print the version",
        load: async () => (await import("./version.ts")).versionCommand(),
      },
    ],
  },
];

export const COMMANDS: readonly CommandEntry[] = COMMAND_GROUPS.flatMap(({ commands }) => commands);
