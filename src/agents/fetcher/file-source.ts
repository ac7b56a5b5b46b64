// Reads a local file with the permissions of the task's user, so that an agent running as root does not expose other
// users' files.
import { createReadStream } from "node:fs";
import { stat } from "node:fs/promises";
import { userInfo } from "node:os";
import type { Account } from "../runtimes/accounts.ts";
import { findHostUser } from "../runtimes/host-users.ts";
import { programOutput } from "./program-output.ts";

/** A user that exists only in the image reads host files as `nobody`. */
const NOBODY: Account = { uid: 65_534, gid: 65_534, groups: [65_534] };

export interface FileSource {
  readonly content: AsyncIterable<Uint8Array>;
  readonly mode: number;
  /** The expected size; 0 if unknown. */
  readonly bytes: number;
}

/** @param user null for the agent's own */
export async function fileSource(
  path: string,
  user: string | null,
  signal: AbortSignal,
): Promise<FileSource> {
  const found = await stat(path).catch(() => undefined);
  if (found !== undefined && !found.isFile()) throw new Error("not a regular file");
  const account = await findHostAccount(user);
  const content =
    account === null ? createReadStream(path, { signal }) : readAs(account ?? NOBODY, path, signal);
  return { content, mode: 0o644 | ((found?.mode ?? 0) & 0o111), bytes: found?.size ?? 0 };
}

/** Returns null for the agent's own user, and undefined for a user that does not exist on the host. */
export async function findHostAccount(user: string | null): Promise<Account | null | undefined> {
  const agentUser = userInfo();
  if (user === null || agentUser.uid !== 0) return null;
  const account = await findHostUser(user);
  return account?.uid === 0 ? null : account;
}

function readAs({ uid, gid, groups }: Account, path: string, signal: AbortSignal): AsyncIterable<Uint8Array> {
  const identityArgs = [`--reuid=${uid}`, `--regid=${gid}`, `--groups=${groups.join(",")}`];
  return programOutput(["setpriv", ...identityArgs, "--", "cat", "--", path], null, signal);
}
