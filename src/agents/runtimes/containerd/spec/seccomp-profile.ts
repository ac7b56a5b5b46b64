// Converts a seccomp profile in Docker's format, which Mesos also accepts, to an OCI filter. Docker's format adds rules
// that are conditional on the architecture or on capabilities.
import type { SeccompArgument, SeccompFilter, SeccompRule } from "./seccomp.ts";
import { architecturesOf } from "./seccomp.ts";

interface Condition {
  readonly arches?: readonly string[];
  readonly caps?: readonly string[];
}

interface ProfileRule {
  readonly name?: string;
  readonly names?: readonly string[];
  readonly action: string;
  readonly errnoRet?: number;
  readonly args?: readonly SeccompArgument[] | null;
  readonly includes?: Condition;
  readonly excludes?: Condition;
}

interface Profile {
  readonly defaultAction: string;
  readonly defaultErrnoRet?: number;
  readonly architectures?: readonly string[];
  readonly archMap?: readonly {
    readonly architecture: string;
    readonly subArchitectures?: readonly string[];
  }[];
  readonly syscalls?: readonly ProfileRule[];
}

/** Maps Node's architecture names to those used in profiles. */
const PROFILE_ARCHITECTURES: Readonly<Record<string, string>> = { x64: "amd64", ia32: "x86" };

/**
 * @param nodeArch a value of `os.arch()`
 * @throws Error if the profile is invalid
 */
export function filterOfProfile(
  document: unknown,
  capabilities: readonly string[],
  nodeArch: string,
): SeccompFilter {
  const profile = (document ?? {}) as Partial<Profile>;
  if (typeof profile.defaultAction !== "string") throw new Error("defaultAction is missing");
  const supported = architecturesOf(nodeArch);
  const mapped = profile.archMap?.find(({ architecture }) => architecture === supported[0]);
  const architectures =
    mapped === undefined
      ? (profile.architectures ?? supported)
      : [mapped.architecture, ...(mapped.subArchitectures ?? [])];
  const name = PROFILE_ARCHITECTURES[nodeArch] ?? nodeArch;
  const applies = ({ includes = {}, excludes = {} }: ProfileRule) =>
    (includes.arches === undefined || includes.arches.includes(name)) &&
    (includes.caps ?? []).every((capability) => capabilities.includes(capability)) &&
    !(excludes.arches ?? []).includes(name) &&
    !(excludes.caps ?? []).some((capability) => capabilities.includes(capability));
  return {
    defaultAction: profile.defaultAction,
    ...(profile.defaultErrnoRet === undefined ? {} : { defaultErrnoRet: profile.defaultErrnoRet }),
    architectures,
    syscalls: (profile.syscalls ?? []).filter(applies).map(ruleOf),
  };
}

function ruleOf({ name, names, action, errnoRet, args }: ProfileRule): SeccompRule {
  return {
    names: names ?? (name === undefined ? [] : [name]),
    action,
    ...(errnoRet === undefined ? {} : { errnoRet }),
    ...(args == null || args.length === 0 ? {} : { args }),
  };
}
