// The default seccomp filter. It denies system calls that affect the host or that containers do not normally need,
// unless the container has a capability for them.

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

/** System calls that are allowed only with one of the listed capabilities. */
const GUARDED: readonly (readonly [capabilities: string, names: string])[] = [
  [
    "CAP_SYS_ADMIN",
    "fanotify_init fsconfig fsmount fsopen fspick lookup_dcookie mount mount_setattr move_mount open_tree pivot_root " +
      "quotactl quotactl_fd setdomainname sethostname setns swapoff swapon umount umount2 unshare",
  ],
  ["CAP_SYS_ADMIN CAP_BPF", "bpf"],
  ["CAP_SYS_ADMIN CAP_PERFMON", "perf_event_open"],
  ["CAP_SYS_BOOT", "kexec_file_load kexec_load reboot"],
  ["CAP_SYS_MODULE", "create_module delete_module finit_module get_kernel_syms init_module query_module"],
  ["CAP_SYS_PACCT", "acct"],
  ["CAP_SYS_PTRACE", "kcmp process_madvise"],
  ["CAP_SYS_RAWIO", "ioperm iopl"],
  ["CAP_SYS_TIME", "clock_settime clock_settime64 settimeofday stime"],
  ["CAP_DAC_READ_SEARCH", "open_by_handle_at"],
  ["", "_sysctl add_key keyctl nfsservctl request_key sysfs uselib userfaultfd ustat vm86 vm86old"],
];

/** CLONE_NEWNS, CLONE_NEWCGROUP, CLONE_NEWUTS, CLONE_NEWIPC, CLONE_NEWUSER, CLONE_NEWPID and CLONE_NEWNET. */
const NAMESPACE_FLAGS = [0x00020000, 0x02000000, 0x04000000, 0x08000000, 0x10000000, 0x20000000, 0x40000000];

/** The system call ABIs that each architecture supports, native first. */
const ARCHITECTURES: Readonly<Record<string, readonly string[]>> = {
  x64: ["SCMP_ARCH_X86_64", "SCMP_ARCH_X86", "SCMP_ARCH_X32"],
  arm64: ["SCMP_ARCH_AARCH64", "SCMP_ARCH_ARM"],
};

/** @param nodeArch a value of `os.arch()` */
export function defaultFilter(capabilities: readonly string[], nodeArch: string): SeccompFilter {
  const lacksAll = (guards: string) => !guards.split(" ").some((name) => capabilities.includes(name));
  const names = GUARDED.flatMap(([guards, calls]) => (lacksAll(guards) ? calls.split(" ") : []));
  const denied = { action: "SCMP_ACT_ERRNO", errnoRet: EPERM };
  const namespaces = NAMESPACE_FLAGS.map((value) => ({
    names: ["clone"],
    ...denied,
    args: [{ index: 0, value, valueTwo: value, op: "SCMP_CMP_MASKED_EQ" }],
  }));
  // seccomp cannot inspect clone3's flags, which are passed in memory. ENOSYS makes programs fall back to clone.
  const clone3 = { names: ["clone3"], action: "SCMP_ACT_ERRNO", errnoRet: ENOSYS };
  return {
    defaultAction: "SCMP_ACT_ALLOW",
    architectures: architecturesOf(nodeArch),
    syscalls: [{ names, ...denied }, ...(lacksAll("CAP_SYS_ADMIN") ? [...namespaces, clone3] : [])],
  };
}

export function architecturesOf(nodeArch: string): readonly string[] {
  return ARCHITECTURES[nodeArch] ?? [];
}
