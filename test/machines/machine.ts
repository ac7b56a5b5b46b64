// A simulated machine made of Linux namespaces, with its own network, hostname, process ids, /etc, /run, /var/lib and
// /usr/local/bin. Programs use their default paths and ports. All its processes exit with its init, which exits with
// the process that booted it.
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync, readFileSync } from "node:fs";
import { mkdir, readdir, readFile, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { CommandResult } from "../support/tepui.ts";

export type Environment = Readonly<Record<string, string>>;

export interface MachineOptions {
  readonly hostname: string;
  readonly address: string;
  /** Holds its files and the logs of its daemons. */
  readonly directory: string;
  /** Arguments that run a program in its network namespace. */
  readonly network: readonly string[];
  readonly nameserver: string;
  /** The environment of every program on the machine. Nothing is inherited from the test. */
  readonly env: Environment;
}

export interface ProgramOptions {
  /** A path on the machine. Defaults to its home directory. */
  readonly cwd?: string;
  readonly env?: Environment;
}

export interface Daemon {
  /** Standard output and standard error so far. */
  log(): string;
  /** The process id outside the machine; undefined once the process has exited. */
  pid(): number | undefined;
  /** Resolves when the process has exited. */
  stop(signal?: NodeJS.Signals): Promise<void>;
}

/** $1 is the machine's directory. While the shell waits for `cat` it reaps orphans, as an init must. */
const INIT = `set -e
mount -t overlay overlay -o "lowerdir=/etc,upperdir=$1/etc,workdir=$1/etc-work" /etc
mount -t overlay overlay -o "lowerdir=/usr/local/bin,upperdir=$1/bin,workdir=$1/bin-work" /usr/local/bin
mount --bind "$1/var-lib" /var/lib
mount -t tmpfs tmpfs /run
cat /proc/sys/kernel/random/uuid > /run/boot_id
mount --bind /run/boot_id /proc/sys/kernel/random/boot_id
mount --make-rshared /
hostname -F /etc/hostname
cut -d ' ' -f 5 /proc/self/mountinfo > /run/mounts-at-boot
echo booted
cat
exit`;

export class Machine {
  readonly hostname: string;
  readonly address: string;
  readonly home: string;
  readonly #options: MachineOptions;
  readonly #daemons = new Set<ChildProcess>();
  #unshare: ChildProcess;
  #init: number;

  static async boot(options: MachineOptions): Promise<Machine> {
    const { directory, hostname, nameserver } = options;
    for (const name of ["etc", "etc-work", "bin", "bin-work", "var-lib", "home", "logs"])
      await mkdir(join(directory, name), { recursive: true });
    const etc = { hostname, hosts: debianHosts(hostname), "resolv.conf": `nameserver ${nameserver}` };
    for (const [name, line] of Object.entries(etc))
      await writeFile(join(directory, "etc", name), `${line}\n`);
    const { child, init } = await startInit(options);
    return new Machine(options, child, init);
  }

  private constructor(options: MachineOptions, unshare: ChildProcess, init: number) {
    this.hostname = options.hostname;
    this.address = options.address;
    this.home = join(options.directory, "home");
    this.#options = options;
    this.#unshare = unshare;
    this.#init = init;
  }

  /** Arguments that run a program on the machine. */
  inside({ cwd = this.home, env = {} }: ProgramOptions = {}): readonly string[] {
    const variables = Object.entries({ ...this.#options.env, HOME: this.home, ...env });
    return [
      ...["nsenter", `--target=${this.#init}`, "--net", "--uts", "--ipc", "--mount", "--pid"],
      ...["env", "--ignore-environment", `--chdir=${cwd}`, ...variables.map((pair) => pair.join("="))],
    ];
  }

  /** Maps a path on the machine to a path that the test can access. */
  path(absolute: string): string {
    return `/proc/${this.#init}/root${absolute}`;
  }

  read(path: string): Promise<string> {
    return readFile(this.path(path), "utf8");
  }

  async write(path: string, text: string, mode = 0o644): Promise<void> {
    await mkdir(dirname(this.path(path)), { recursive: true });
    await writeFile(this.path(path), text, { mode });
  }

  /** Runs a bash script and waits for it to exit. */
  async shell(script: string, options: ProgramOptions = {}): Promise<CommandResult> {
    const [program = "", ...args] = [...this.inside(options), "bash", "--norc", "-c", script];
    const child = spawn(program, args, { stdio: ["ignore", "pipe", "pipe"] });
    const [stdout, stderr, [code, signal]] = await Promise.all([
      child.stdout.setEncoding("utf8").toArray(),
      child.stderr.setEncoding("utf8").toArray(),
      once(child, "exit"),
    ]);
    return { code, signal, stdout: stdout.join(""), stderr: stderr.join("") };
  }

  /** @returns its standard output @throws Error with its output if it fails */
  async run(script: string, options: ProgramOptions = {}): Promise<string> {
    const { code, stdout, stderr } = await this.shell(script, options);
    if (code !== 0) throw new Error(`${this.hostname}: ${script}: exit code ${code}\n${stdout}${stderr}`);
    return stdout;
  }

  /** @param name the name of the log file */
  start(name: string, command: readonly string[], options: ProgramOptions = {}): Daemon {
    const file = join(this.#options.directory, "logs", `${name}.log`);
    const log = openSync(file, "a");
    const [program = "", ...args] = [...this.inside(options), ...command];
    const nsenter = spawn(program, args, { stdio: ["ignore", log, log], detached: true });
    closeSync(log);
    this.#daemons.add(nsenter.on("exit", () => this.#daemons.delete(nsenter)));
    const exited = once(nsenter, "exit");
    return {
      log: () => readFileSync(file, "utf8"),
      pid: () => childOf(nsenter),
      async stop(signal = "SIGTERM") {
        // nsenter forks to enter the pid namespace, and forwards no signals.
        const pid = childOf(nsenter);
        if (pid !== undefined) process.kill(pid, signal);
        await exited;
      },
    };
  }

  /** Stops every process on the machine except its init during `work`. */
  async whileFrozen<Value>(work: () => Promise<Value>): Promise<Value> {
    const frozen = new Set<number>();
    const freeze = async (pid: number): Promise<void> => {
      frozen.add(pid);
      signalIfAlive(pid, "SIGSTOP");
      for (const child of await childrenOf(pid)) await freeze(child);
    };
    try {
      for (const { pid } of this.#daemons) {
        if (pid === undefined) continue;
        // nsenter stops itself with its child. After a signal from here it could stop twice, and never reap the child.
        frozen.add(pid);
        for (const child of await childrenOf(pid)) await freeze(child);
      }
      // The first child is the `cat` that ends the machine when the test exits.
      for (const orphan of (await childrenOf(this.#init)).slice(1)) await freeze(orphan);
      return await work();
    } finally {
      // Children go first, because nsenter stops again if it finds its child stopped.
      for (const pid of [...frozen].reverse()) signalIfAlive(pid, "SIGCONT");
    }
  }

  /** Kills every process on the machine at once. */
  async powerOff(): Promise<void> {
    if (childOf(this.#unshare) === undefined) return;
    const exited = once(this.#unshare, "exit");
    this.#unshare.stdin?.end();
    await exited;
  }

  /** Boots again after `powerOff`, with the same files and a new boot ID. */
  async powerOn(): Promise<void> {
    ({ child: this.#unshare, init: this.#init } = await startInit(this.#options));
  }
}

/** The entries that Debian's installer writes on a machine that uses DHCP. */
function debianHosts(hostname: string): string {
  return `127.0.0.1\tlocalhost
127.0.1.1\t${hostname}

::1     localhost ip6-localhost ip6-loopback
ff02::1 ip6-allnodes
ff02::2 ip6-allrouters`;
}

async function startInit({ directory, hostname, network }: MachineOptions) {
  const unshare = ["unshare", "--uts", "--ipc", "--mount", "--pid", "--kill-child", "--mount-proc"];
  const [program = "", ...args] = [...network, ...unshare, "sh", "-c", INIT, "init", directory];
  // In a session of its own, so that Ctrl-C leaves the shutdown to the caller.
  const child = spawn(program, args, { stdio: ["pipe", "pipe", "inherit"], detached: true });
  await Promise.race([once(child.stdout, "data"), once(child, "exit")]);
  const init = childOf(child);
  if (init === undefined) throw new Error(`${hostname} did not boot`);
  return { child, init };
}

function childOf({ pid, exitCode, signalCode }: ChildProcess): number | undefined {
  if (exitCode !== null || signalCode !== null) return undefined;
  return Number.parseInt(readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8"), 10) || undefined;
}

async function childrenOf(pid: number): Promise<readonly number[]> {
  const threads = await readdir(`/proc/${pid}/task`).catch(() => []);
  const lists = threads.map((id) => readFile(`/proc/${pid}/task/${id}/children`, "utf8").catch(() => ""));
  return (await Promise.all(lists)).join(" ").split(" ").filter(Boolean).map(Number);
}

function signalIfAlive(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch {
    // The process has exited.
  }
}
