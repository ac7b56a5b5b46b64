// Runs the programs that wait for Ceph.
import type { CephAccess } from "../../../../kernel/volumes/rbd.ts";
import { attempt, ProgramFailure, ProgramTimeout } from "../../../programs/run.ts";
import { DEFAULT_PATH } from "../../../runtimes/programs.ts";
import { CephTimeoutError } from "../block-storage.ts";
import { CEPH_COMMAND_MS_MAX, CEPH_OUTPUT_BYTES_MAX, CEPH_RESPONSE_SECONDS_MAX } from "./limits.ts";

/** Ceph's programs give up before their deadline, or cannot resolve a monitor's name. */
const NO_CONNECTION = /timed out|\(110\)|unable to parse addrs/i;
const ENCRYPTION = ["--ms-client-mode=secure", "--ms-mon-client-mode=secure"];

interface CommandOptions {
  readonly access?: CephAccess;
  readonly timeoutMs?: number;
}

export class Commands {
  /** @returns the standard output @throws Error with the reason that the program printed */
  async run(argv: readonly string[], { access, timeoutMs = CEPH_COMMAND_MS_MAX }: CommandOptions = {}) {
    const options = { cwd: "/", env: environment(access), timeoutMs, outputBytesMax: CEPH_OUTPUT_BYTES_MAX };
    const result = await attempt(argv, options).catch((error: unknown) => {
      if (!(error instanceof ProgramTimeout)) throw error;
      throw new CephTimeoutError(`${argv[0]} timed out, because Ceph does not respond`);
    });
    if (result.succeeded) return result.stdout;
    const failure = new ProgramFailure(argv, { ...result, stderr: reasonIn(result.stderr, access) });
    throw NO_CONNECTION.test(result.stderr) ? new CephTimeoutError(failure.message) : failure;
  }
}

/** Only root can read this environment. The files in /etc/ceph are ignored, since they may describe another cluster. */
function environment(access: CephAccess | undefined): NodeJS.ProcessEnv {
  const settings = [
    "--keyring=/dev/null",
    ...(access?.isEncrypted ? ENCRYPTION : []),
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
