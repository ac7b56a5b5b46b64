// Runs the programs that wait for Ceph. One that waits in the kernel survives SIGKILL, so a timeout does not wait for its exit.
import { execFile } from "node:child_process";
import type { CephAccess } from "../../../../kernel/volumes/rbd.ts";
import { DEFAULT_PATH } from "../../../runtimes/programs.ts";
import { CephTimeoutError } from "../block-storage.ts";
import { CEPH_COMMAND_MS_MAX, CEPH_OUTPUT_BYTES_MAX, CEPH_RESPONSE_SECONDS_MAX } from "./limits.ts";

interface CommandOptions {
  readonly access?: CephAccess;
  readonly timeoutMs?: number;
}

export class Commands {
  /** The commands that were killed and have not exited. A retry would only add another process. */
  readonly #stuck = new Set<string>();

  /** @returns the standard output @throws Error with the reason that the program printed */
  run(argv: readonly string[], { access, timeoutMs = CEPH_COMMAND_MS_MAX }: CommandOptions = {}) {
    const [program = "", ...args] = argv;
    const line = argv.join(" ");
    const timeout = new CephTimeoutError(`${program} timed out, because Ceph does not respond`);
    if (this.#stuck.has(line)) return Promise.reject(timeout);
    return new Promise<string>((resolve, reject) => {
      const options = { cwd: "/", env: environment(access), maxBuffer: CEPH_OUTPUT_BYTES_MAX };
      const child = execFile(program, args, options, (error, stdout, stderr) => {
        clearTimeout(timer);
        this.#stuck.delete(line);
        if (error === null) resolve(stdout);
        else
          reject(new Error(reasonIn(stderr, access) || `${program} failed (${error.code ?? error.signal})`));
      });
      child.stdin?.end();
      const timer = setTimeout(() => {
        this.#stuck.add(line);
        child.kill("SIGKILL");
        reject(timeout);
      }, timeoutMs);
    });
  }
}

/** Only root can read this environment. The files in /etc/ceph are ignored, since they may describe another cluster. */
function environment(access: CephAccess | undefined): NodeJS.ProcessEnv {
  const settings = [
    "--keyring=/dev/null",
    ...["client-mount", "rados-mon-op", "rados-osd-op"].map(
      (name) => `--${name}-timeout=${CEPH_RESPONSE_SECONDS_MAX}`,
    ),
    ...(access === undefined
      ? ["--no-mon-config"]
      : [`--mon-host=${access.monitors.join(",")}`, `--id=${access.user}`, `--key=${access.key}`]),
  ];
  const PATH = `${process.env.PATH ?? DEFAULT_PATH}:${DEFAULT_PATH}`;
  return { PATH, LC_ALL: "C", CEPH_CONF: "/dev/null", CEPH_ARGS: settings.join(" ") };
}

/** Ceph's log lines are left out: their timestamps would make each repetition of a failure a new problem. */
function reasonIn(stderr: string, access: CephAccess | undefined): string {
  const text = stderr
    .replace(/\d{4}-\d\d-\d\dT.*\n?/g, "")
    .replace(/\s+/g, " ")
    .trim();
  return access === undefined ? text : text.replaceAll(access.key, "(key)");
}
