// Locates the system programs that the shim uses, once at startup.

import type { LinuxOptions } from "../../../contract/container-options/types.ts";
import { RuntimeFailure } from "../../runtime.ts";
import { currentUserName } from "../accounts.ts";
import { findHostUser, type HostUser } from "../host-users.ts";
import { findProgram } from "../programs.ts";
import { findShimPerl } from "./perl-shim.ts";

export interface Tools {
  readonly setsid: string;
  readonly env: string;
  /** Undefined without util-linux. Tasks then cannot run as another user. */
  readonly setpriv: string | undefined;
  /** Undefined without util-linux. Tasks then cannot set rlimits. */
  readonly prlimit: string | undefined;
  /** Undefined if Perl cannot run shims here. Shells then run them. */
  readonly perl: string | undefined;
  /** The name of the agent's user, if it has one. */
  readonly agentUser: string | undefined;
}

/** Rejects with a RuntimeFailure if a required program is missing. */
export async function findTools(): Promise<Tools> {
  const find = (name: string) => findProgram(name, undefined, "/", undefined);
  const [shell, setsid, env, setpriv, prlimit, perl] = await Promise.all([
    find("/bin/sh"),
    find("setsid"),
    find("env"),
    find("setpriv"),
    find("prlimit"),
    findShimPerl(),
  ]);
  if (shell === undefined || setsid === undefined || env === undefined) {
    throw new RuntimeFailure(
      "unavailable",
      "the process runtime needs /bin/sh, setsid and env: install the packages dash, util-linux and coreutils",
    );
  }
  return { setsid, env, setpriv, prlimit, perl, agentUser: currentUserName() };
}

/** Returns the prlimit command prefix that sets the rlimits. */
export function rlimitPrefixOf({ rlimits = [] }: LinuxOptions, { prlimit }: Tools): readonly string[] {
  if (rlimits.length === 0) return [];
  if (prlimit === undefined) {
    throw new RuntimeFailure("launch-failed", "rlimits require prlimit: install the package util-linux");
  }
  const nameOf = (type: string) => type.replace("RLIMIT_", "").toLowerCase();
  return [prlimit, ...rlimits.map(({ type, soft, hard }) => `--${nameOf(type)}=${soft}:${hard}`)];
}

export interface Identity {
  readonly account: HostUser;
  readonly setpriv: string;
}

/** Returns the user to switch to, or undefined for the agent's own user. Rejects with a RuntimeFailure. */
export async function findIdentity(user: string | undefined, tools: Tools): Promise<Identity | undefined> {
  if (user === undefined || user === tools.agentUser) return undefined;
  const account = await findHostUser(user);
  if (account === undefined) {
    throw new RuntimeFailure("unknown-user", `no user "${user}" in /etc/passwd of this agent`);
  }
  const uid = process.getuid?.();
  if (account.uid === uid) return undefined;
  if (uid !== 0) {
    const text = `cannot run as "${user}": the agent runs as "${tools.agentUser ?? uid}", and only root may change users`;
    throw new RuntimeFailure("launch-failed", text);
  }
  if (tools.setpriv === undefined) {
    throw new RuntimeFailure("launch-failed", "changing users needs setpriv: install the package util-linux");
  }
  return { account, setpriv: tools.setpriv };
}
