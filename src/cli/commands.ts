// The commands of `tepui`: how the list of `tepui --help` shows them, and where they are. A command's module is loaded
// when somebody asks for it, for together they are nearly all of Tepui.
import type { Command } from "commander";

export interface CommandEntry {
  readonly name: string;
  /** What follows the name in the list. */
  readonly usage: string;
  readonly description: string;
  /** What follows its first word is another program's command line, flags and all. */
  readonly isPrefix?: true;
  load(): Promise<Command>;
}

/** In the order of the list. */
export const COMMANDS: readonly CommandEntry[] = [
  {
    name: "up",
    usage: "[options]",
    description: "start a cluster on this machine and run the example job on it",
    load: async () => (await import("./up.ts")).upCommand(),
  },
  {
    name: "setup",
    usage: "[options] <folder>",
    description: "make certificates, settings and unit files for the machines of a cluster",
    load: async () => (await import("./setup.ts")).setupCommand(),
  },
  {
    name: "simulate",
    usage: "[options]",
    description:
      "simulate a cluster behind real ports, to test frameworks in any language, with faults by command",
    load: async () => (await import("./simulate.ts")).simulateCommand(),
  },
  {
    name: "master",
    usage: "[options]",
    description: "run one master of a cluster in the foreground",
    load: async () => (await import("./master.ts")).masterCommand(),
  },
  {
    name: "agent",
    usage: "[options]",
    description:
      "run one agent in the foreground; SIGTERM leaves its tasks running, SIGUSR1 kills them and leaves the cluster",
    load: async () => (await import("./agent.ts")).agentCommand(),
  },
  {
    name: "ingress",
    usage: "[options]",
    description: "open the ports of services that were run with --ingress, and pass on to healthy instances",
    load: async () => (await import("./ingress.ts")).ingressCommand(),
  },
  {
    name: "services",
    usage: "[options]",
    description: "keep apps and pods running, with Marathon's REST API; several may run, one is active",
    load: async () => (await import("./services.ts")).servicesCommand(),
  },
  {
    name: "service",
    usage: "",
    description: "keep apps and pods running, change them without a gap, and lead them back",
    load: async () => (await import("./service.ts")).serviceCommand(),
  },
  {
    name: "job",
    usage: "",
    description: "run jobs: once, by the clock, after others, many tasks at a time",
    load: async () => (await import("./job.ts")).jobCommand(),
  },
  {
    name: "exec",
    usage: "[options] <task> <command...>",
    description: "run a command in the container of a running task",
    isPrefix: true,
    load: async () => (await import("./exec.ts")).execCommand(),
  },
  {
    name: "attach",
    usage: "[options] <task>",
    description: "join the terminal of a running task, or see what it writes; ends with its exit code",
    load: async () => (await import("./attach.ts")).attachCommand(),
  },
  {
    name: "stop",
    usage: "[options] <task...>",
    description: "end running tasks, and wait until they have; their frameworks may start others",
    load: async () => (await import("./stop.ts")).stopCommand(),
  },
  {
    name: "cp",
    usage: "[options] <from> <to>",
    description: "copy files and folders out of a running task, or into it",
    load: async () => (await import("./cp.ts")).cpCommand(),
  },
  {
    name: "state",
    usage: "[options]",
    description: "show members, leader, agents, frameworks and tasks",
    load: async () => (await import("./state.ts")).stateCommand(),
  },
  {
    name: "run",
    usage: "[options] [command...]",
    description: "run one task: streams its status and output, ends with its exit code; Ctrl-C kills it",
    load: async () => (await import("./run.ts")).runCommand(),
  },
  {
    name: "ps",
    usage: "[options] [words...]",
    description: "show the tasks that run in the cluster",
    load: async () => (await import("./ps.ts")).psCommand(),
  },
  {
    name: "logs",
    usage: "[options] <task>",
    description: "show what a task has written, from its first line on",
    load: async () => (await import("./logs.ts")).logsCommand(),
  },
  {
    name: "top",
    usage: "[options] [words...]",
    description: "show what each task uses, those with the most CPU first, until Ctrl-C",
    load: async () => (await import("./top.ts")).topCommand(),
  },
  {
    name: "members",
    usage: "",
    description: "show and change the group of masters",
    load: async () => (await import("./members.ts")).membersCommand(),
  },
  {
    name: "agents",
    usage: "",
    description: "show agents, let new ones join, take them out of the offers and drain them",
    load: async () => (await import("./agents.ts")).agentsCommand(),
  },
  {
    name: "frameworks",
    usage: "",
    description: "show frameworks, and end one with all its tasks",
    load: async () => (await import("./frameworks.ts")).frameworksCommand(),
  },
  {
    name: "names",
    usage: "",
    description: "show by which names tasks are found (DNS)",
    load: async () => (await import("./names.ts")).namesCommand(),
  },
  {
    name: "roles",
    usage: "[options]",
    description:
      "the roles that frameworks are in or that something was set for: what they hold, are offered and have reserved",
    load: async () => (await import("./roles.ts")).rolesCommand(),
  },
  {
    name: "quota",
    usage: "",
    description: "show and set guarantees and limits of roles",
    load: async () => (await import("./quota.ts")).quotaCommand(),
  },
  {
    name: "weights",
    usage: "",
    description: "show and set the weights of roles",
    load: async () => (await import("./weights.ts")).weightsCommand(),
  },
  {
    name: "secret",
    usage: "",
    description: "set, list and remove the secrets of services and jobs",
    load: async () => (await import("./secret.ts")).secretCommand(),
  },
  {
    name: "store",
    usage: "",
    description: "show and change what frameworks keep in the cluster",
    load: async () => (await import("./store.ts")).storeCommand(),
  },
  {
    name: "spark",
    usage: "",
    description: "make an Apache Spark 3 run on this cluster",
    load: async () => (await import("./spark.ts")).sparkCommand(),
  },
  {
    name: "login",
    usage: "[options] [principal]",
    description: "say who you are to a cluster, for all further commands of this user",
    load: async () => (await import("./login.ts")).loginCommand(),
  },
  {
    name: "logout",
    usage: "[options]",
    description: "forget who you are to a cluster, and withdraw the token",
    load: async () => (await import("./login.ts")).logoutCommand(),
  },
  {
    name: "can-i",
    usage: "[options] <words...>",
    description: "say whether you may do something, and which rule says so; ends with 1 if you may not",
    load: async () => (await import("./can-i.ts")).canICommand(),
  },
  {
    name: "tokens",
    usage: "",
    description: "make, list and withdraw tokens by which callers are known",
    load: async () => (await import("./tokens.ts")).tokensCommand(),
  },
  {
    name: "certificates",
    usage: "",
    description: "show the certificates by which callers are known, and withdraw them",
    load: async () => (await import("./certificates.ts")).certificatesCommand(),
  },
  {
    name: "log",
    usage: "",
    description: "read the event log of a running or stopped master",
    load: async () => (await import("./log.ts")).logCommand(),
  },
  {
    name: "debug",
    usage: "[options] <data-dir-or-file> [order...]",
    description: "go back and forth through a cluster's log, to what broke something, and why it did",
    load: async () => (await import("./debug.ts")).debugCommand(),
  },
  {
    name: "restore",
    usage: "[options] <file>",
    description: "make a new cluster, of any size, out of a backup by tepui log export",
    load: async () => (await import("./restore.ts")).restoreCommand(),
  },
  {
    name: "recover",
    usage: "[options]",
    description:
      "last resort: make a new cluster out of one surviving master, when a majority is lost for good",
    load: async () => (await import("./recover.ts")).recoverCommand(),
  },
  {
    name: "why",
    usage: "[options] <framework-or-task>",
    description: "explain why a service, a job or a task is not running, or why a framework gets no offers",
    load: async () => (await import("./why.ts")).whyCommand(),
  },
  {
    name: "whatif",
    usage: "[options]",
    description:
      "run a recorded log again under other weights, quotas or settings of the masters, and show what would have differed",
    load: async () => (await import("./whatif.ts")).whatifCommand(),
  },
  {
    name: "completion",
    usage: "<shell> [words...]",
    description: "let bash, zsh or fish complete commands, flags, and names from the running cluster",
    load: async () => (await import("./completion.ts")).completionCommand(COMMANDS),
  },
];
