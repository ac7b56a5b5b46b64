// The default seccomp filter: an allowlist that is at least as strict as containerd's. Other system calls, such as
// those of io_uring, fail with EPERM.
import { ALLOWED_SYSCALLS, SYSCALLS_BY_CAPABILITY } from "./seccomp-syscalls.ts";

/** As in the OCI runtime spec. */
export interface SeccompFilter {
  readonly defaultAction: string;
  readonly defaultErrnoRet?: number;
  readonly architectures?: readonly string[];
  readonly syscalls: readonly SeccompRule[];
}

export interface SeccompRule {
  readonly names: readonly string[];
  readonly action: string;
  readonly errnoRet?: number;
  readonly args?: readonly SeccompArgument[];
}

export interface SeccompArgument {
  readonly index: number;
  readonly value: number;
  readonly valueTwo?: number;
  readonly op: string;
}

const EPERM = 1;
const ENOSYS = 38;
const ALLOW = "SCMP_ACT_ALLOW";

/** CLONE_NEWNS, CLONE_NEWCGROUP, CLONE_NEWUTS, CLONE_NEWIPC, CLONE_NEWUSER, CLONE_NEWPID and CLONE_NEWNET. */
const NAMESPACE_FLAGS = 0x7e020000;

/** The kernel's crypto API. This is the first address family that is denied. */
const AF_ALG = 38;
/**
 * AF_NFC, then AF_KCM to AF_MCTP. AF_VSOCK (40) is denied because it can reach the hypervisor. An open range would also
 * match a denied family with high bits set, which the kernel ignores.
 */
const FAMILIES_AFTER_AF_ALG = [39, 41, 42, 43, 44, 45];

/** PER_LINUX and PER_LINUX32, each with and without UNAME26, and the value that only reads the personality. */
const PERSONALITIES = [0x0, 0x8, 0x20000, 0x20008, 0xffffffff];

/** The system call ABIs that each architecture supports, native first. */
const ARCHITECTURES: Readonly<Record<string, readonly string[]>> = {
  x64: ["SCMP_ARCH_X86_64", "SCMP_ARCH_X86", "SCMP_ARCH_X32"],
  arm64: ["SCMP_ARCH_AARCH64", "SCMP_ARCH_ARM"],
};

/** @param nodeArch a value of `os.arch()` */
export function defaultFilter(
  capabilities: readonly string[],
  nodeArch: string,
  additional: readonly string[] = [],
): SeccompFilter {
  const names = [
    ...ALLOWED_SYSCALLS,
    ...additional,
    ...capabilities.flatMap((name) => SYSCALLS_BY_CAPABILITY[name] ?? []),
  ];
  return {
    defaultAction: "SCMP_ACT_ERRNO",
    defaultErrnoRet: EPERM,
    architectures: architecturesOf(nodeArch),
    syscalls: [
      { names: [...new Set(names)], action: ALLOW },
      allowIf("socket", { index: 0, op: "SCMP_CMP_LT", value: AF_ALG }),
      ...FAMILIES_AFTER_AF_ALG.map((value) => allowIf("socket", { index: 0, op: "SCMP_CMP_EQ", value })),
      ...PERSONALITIES.map((value) => allowIf("personality", { index: 0, op: "SCMP_CMP_EQ", value })),
      ...(names.includes("clone") ? [] : cloneWithoutNamespaces(nodeArch)),
    ],
  };
}

function cloneWithoutNamespaces(nodeArch: string): readonly SeccompRule[] {
  const index = nodeArch === "s390x" ? 1 : 0;
  return [
    allowIf("clone", { index, op: "SCMP_CMP_MASKED_EQ", value: NAMESPACE_FLAGS, valueTwo: 0 }),
    // seccomp cannot inspect clone3's flags, which are passed in memory. ENOSYS makes programs fall back to clone.
    { names: ["clone3"], action: "SCMP_ACT_ERRNO", errnoRet: ENOSYS },
  ];
}

function allowIf(name: string, condition: SeccompArgument): SeccompRule {
  return { names: [name], action: ALLOW, args: [condition] };
}

export function architecturesOf(nodeArch: string): readonly string[] {
  return ARCHITECTURES[nodeArch] ?? [];
}
