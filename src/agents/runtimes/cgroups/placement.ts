// Decides below which cgroup an agent may create its tasks' cgroups. Nothing in this file changes the host.
//
// On cgroup v2, systemd is the only writer of the tree, except below a unit with Delegate=yes. A cgroup that enables
// controllers for its children cannot contain processes, so systemd cannot start the agent again in such a cgroup while
// tasks run (status 219/CGROUP). The agent therefore uses its own unit only if systemd starts it in a subgroup
// (DelegateSubgroup=, systemd 254). Otherwise it asks for a scope, in which systemd never starts a process.
import { accessSync, constants, existsSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { run } from "../../programs/run.ts";
import { SYSTEMD_TIMEOUT_MS } from "../limits.ts";
import { controllersIn, detectHierarchies, readText } from "./cgroups.ts";
import {
  CONTROLLERS,
  type Controller,
  type Hierarchy,
  parseCgroupMounts,
  parseMembership,
} from "./mounts.ts";

/** The directory below the base that contains one parent cgroup per agent. */
export const TEPUI_CGROUP = "tepui";
/** The child of the base that takes the processes found in the base itself. */
export const LEAF_CGROUP = "agent";

/** `base` is an absolute directory path. */
export type CgroupLocation =
  | { readonly kind: "direct"; readonly base: string }
  /** A transient systemd scope, which may not exist yet. */
  | { readonly kind: "scope"; readonly base: string; readonly manager: "system" | "user" }
  | { readonly kind: "unavailable"; readonly reason: string };

export interface CgroupHost {
  readonly uid: number;
  readonly hasSystemd: boolean;
  /** The directory of this process's cgroup; undefined if the mount does not show it. */
  ownCgroup(hierarchy: Hierarchy): string | undefined;
  exists(dir: string): boolean;
  canWrite(dir: string): boolean;
  /** Whether systemd leaves the system service's processes running when it stops the service. */
  keepsProcesses(service: string): Promise<boolean>;
}

/** @param scope the name of the agent's scope, in case it needs one */
export async function findPlacement(
  hierarchy: Hierarchy,
  scope: string,
  host: CgroupHost,
): Promise<CgroupLocation> {
  const { version, mount } = hierarchy;
  const own = host.ownCgroup(hierarchy) ?? mount;
  const isInUnit = version === 2 && host.hasSystemd && /\.(service|scope)(\/|$)/.test(own);
  if (isInUnit) return await placementInUnit(mount, own, scope, host);
  if (host.canWrite(mount) || host.canWrite(join(mount, TEPUI_CGROUP)))
    return { kind: "direct", base: mount };
  return inOwnCgroup(own, host);
}

async function placementInUnit(
  mount: string,
  own: string,
  name: string,
  host: CgroupHost,
): Promise<CgroupLocation> {
  const scope = scopeFor(mount, own, name, host.uid);
  // Tasks in an existing scope must remain siblings of new tasks, even if the unit file has changed.
  if (scope !== undefined && host.exists(scope.base)) return scope;
  const unit = dirname(own);
  const isSubgroup = unit.endsWith(".service") && !basename(unit).startsWith("user@");
  if (isSubgroup && host.canWrite(unit)) return { kind: "direct", base: unit };
  if (scope !== undefined) return scope;
  if (own.endsWith(".service") && host.canWrite(own) && (await host.keepsProcesses(basename(own)))) {
    const reason =
      `systemd could not restart ${basename(own)} while tasks with limits run in its cgroup: add ` +
      `DelegateSubgroup=${LEAF_CGROUP} to the unit (systemd 254 or later), or run the agent as root or as a user service`;
    return { kind: "unavailable", reason };
  }
  return inOwnCgroup(own, host);
}

/** A user other than root can move processes only within the subtree of that user's service manager. */
function scopeFor(mount: string, own: string, name: string, uid: number) {
  if (uid === 0)
    return { kind: "scope", base: join(mount, "system.slice", name), manager: "system" } as const;
  const manager = new RegExp(`^.*/user@${uid}\\.service(?=/)`).exec(own)?.[0];
  if (manager === undefined) return undefined;
  return { kind: "scope", base: join(manager, "app.slice", name), manager: "user" } as const;
}

function inOwnCgroup(own: string, host: CgroupHost): CgroupLocation {
  const base = basename(own) === LEAF_CGROUP && host.canWrite(dirname(own)) ? dirname(own) : own;
  if (host.canWrite(base)) return { kind: "direct", base };
  const fix =
    host.uid === 0
      ? "mount the cgroup file system read-write"
      : "run the agent as root, or in a delegated cgroup such as that of `systemd-run --user --scope`";
  return { kind: "unavailable", reason: `the agent cannot write to the cgroup ${base}: ${fix}` };
}

export function localCgroupHost(): CgroupHost {
  const mounts = parseCgroupMounts(readText("/proc/self/mountinfo"));
  const own = parseMembership(readText("/proc/self/cgroup"), mounts);
  return {
    uid: process.getuid?.() ?? -1,
    // The test of sd_booted(3).
    hasSystemd: existsSync("/run/systemd/system"),
    ownCgroup: ({ version, controllers }) => own.get(version === 2 ? "" : (controllers[0] ?? "")),
    exists: existsSync,
    canWrite,
    keepsProcesses,
  };
}

export function canWrite(dir: string): boolean {
  try {
    accessSync(dir, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

/** Assumes so if systemd does not respond, because an agent that cannot restart is worse than one without limits. */
async function keepsProcesses(service: string): Promise<boolean> {
  const args = ["show", "--property=KillMode", "--value", "--", service];
  return await run(["systemctl", ...args], { timeoutMs: SYSTEMD_TIMEOUT_MS }).then(
    (stdout) => !["control-group", "mixed"].includes(stdout.trim()),
    () => true,
  );
}

export interface LimitSupport {
  /** Null if the host has no cgroup controllers. */
  readonly version: 1 | 2 | null;
  readonly missing: readonly Controller[];
  /** The cause and the fix; null if no controller is missing. */
  readonly reason: string | null;
}

/** Predicts which limits an agent could enforce if this process started it. */
export async function checkLimits(): Promise<LimitSupport> {
  const host = localCgroupHost();
  const outcomes: Outcome[] = [];
  for (const hierarchy of await detectHierarchies()) {
    const placement = await findPlacement(hierarchy, "tepui.scope", host);
    if (placement.kind === "unavailable") outcomes.push({ ...hierarchy, reason: placement.reason });
    else {
      // A new scope gets the controllers of its service manager.
      const dir = placement.kind === "scope" ? dirname(dirname(placement.base)) : placement.base;
      outcomes.push({ ...hierarchy, controllers: controllersIn(hierarchy, dir), reason: null });
    }
  }
  return limitSupportOf(outcomes);
}

/** A hierarchy with the controllers that the agent has in it, or the reason why the agent cannot use it. */
interface Outcome extends Hierarchy {
  readonly reason: string | null;
}

export function limitSupportOf(outcomes: readonly Outcome[]): LimitSupport {
  const usable = outcomes.flatMap(({ controllers, reason }) => (reason === null ? controllers : []));
  const missing = CONTROLLERS.filter((name) => !usable.includes(name));
  const reason =
    outcomes.find((outcome) => outcome.reason !== null)?.reason ??
    `the agent's cgroup lacks these controllers: ${missing.join(", ")}. Enable them in the kernel and delegate them`;
  return { version: outcomes[0]?.version ?? null, missing, reason: missing.length === 0 ? null : reason };
}
