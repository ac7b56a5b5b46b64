// A daemon's side of its companion process: attaches to the running one, or starts one.
import { createHash } from "node:crypto";
import { once } from "node:events";
import { statSync } from "node:fs";
import { mkdir, open } from "node:fs/promises";
import { connect, type Socket } from "node:net";
import { fileURLToPath } from "node:url";
import type { Address } from "../../kernel/address.ts";
import type { Logger } from "../../kernel/ports.ts";
import { buildVersion } from "../version.ts";
import { Channel, type Methods } from "./channel.ts";
import {
  type CompanionMethods,
  controlSocketIn,
  type DaemonMethods,
  type Launch,
  launchCompanion,
} from "./launch.ts";
import { COMPANION_START_TIMEOUT_MS } from "./limits.ts";

export interface CompanionPlace {
  /** Absolute. Only the daemon's user gets access, because a client of the control socket can run programs as that user. */
  readonly directory: string;
  readonly daemonAddress: Address;
}

interface AttachOptions extends CompanionPlace {
  /** The module that calls `runCompanion`. */
  readonly entry: URL;
  readonly settings: unknown;
  /** What the companion may call. */
  readonly methods: Methods;
  readonly logger: Logger;
}

/** The first attempt may meet a companion that is exiting, or one that is replaced. */
const ATTEMPTS_MAX = 3;

/** Replaces a companion of another release or with other settings, without closing its sockets. */
export async function attachCompanion<Remote extends Methods>(
  options: AttachOptions,
): Promise<Channel<Remote>> {
  const { directory, logger } = options;
  const launch = launchOf(options);
  const log: DaemonMethods["log"] = ({ level, event, fields }) => logger[level](event, fields);
  let outcome: unknown;
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const socket = await connectOrLaunch(directory, launch);
    const channel = new Channel<Methods>(socket, { ...options.methods, log });
    const timer = setTimeout(() => channel.close(), COMPANION_START_TIMEOUT_MS);
    outcome = await (channel as Channel<CompanionMethods>)
      .call("attach", launch)
      .catch((error: unknown) => error);
    clearTimeout(timer);
    if (outcome === "attached") return channel as Channel<Remote>;
    if (outcome === "replaced") logger.info("companion.replaced", { directory });
    channel.close();
  }
  throw outcome;
}

function launchOf({ entry, directory, settings, daemonAddress }: AttachOptions): Launch {
  const command = [process.execPath, "--max-semi-space-size=4", fileURLToPath(entry), directory] as const;
  const [cwd, { env }] = [process.cwd(), process];
  // These have the credentials. Other variables, such as systemd's INVOCATION_ID, change at every start.
  const variables = Object.entries(env).filter(([name]) => /^(TEPUI|NODE)_/.test(name));
  // Their paths are relative to a directory that the operator may have replaced.
  const inputs = [buildVersion(), process.version, command, statSync(".").ino, variables.sort(), settings];
  const digest = createHash("sha256").update(JSON.stringify(inputs)).digest("hex");
  return { command, cwd, env, digest, settings, daemonAddress };
}

async function connectOrLaunch(directory: string, launch: Launch): Promise<Socket> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const opened = await open(directory);
  const connectNow = async () => {
    const socket = connect(controlSocketIn(opened.fd));
    await once(socket, "connect");
    return socket;
  };
  try {
    if ((await opened.stat()).uid !== process.getuid?.())
      throw new Error(`${directory} belongs to another user`);
    await opened.chmod(0o700);
    return await connectNow().catch(async () => {
      (await launchCompanion(launch)).disconnect();
      return await connectNow();
    });
  } finally {
    await opened.close();
  }
}
