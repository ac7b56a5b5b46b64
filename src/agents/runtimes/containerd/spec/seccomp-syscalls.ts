// The system calls that the default seccomp filter allows, by subject. The lists include the names of 32-bit ABIs. runc
// ignores names that the architecture or libseccomp does not have.

function words(text: string): readonly string[] {
  return text.trim().split(/\s+/);
}

const FILE_IO = `
  open openat openat2 creat close close_range dup dup2 dup3 fcntl fcntl64 flock ioctl pipe pipe2 lseek _llseek
  read readv pread64 preadv preadv2 write writev pwrite64 pwritev pwritev2
  sendfile sendfile64 copy_file_range splice vmsplice tee truncate truncate64 ftruncate ftruncate64 fallocate
  sync syncfs fsync fdatasync sync_file_range sync_file_range2 readahead fadvise64 fadvise64_64 cachestat
  io_setup io_submit io_getevents io_pgetevents io_pgetevents_time64 io_cancel io_destroy`;

const FILE_SYSTEM = `
  getcwd chdir fchdir mkdir mkdirat rmdir getdents getdents64 mknod mknodat name_to_handle_at
  link linkat symlink symlinkat readlink readlinkat unlink unlinkat rename renameat renameat2
  stat stat64 lstat lstat64 fstat fstat64 newfstatat fstatat64 statx access faccessat faccessat2
  statfs statfs64 fstatfs fstatfs64 statmount listmount
  umask chmod fchmod fchmodat fchmodat2 chown chown32 lchown lchown32 fchown fchown32 fchownat
  utime utimes futimesat utimensat utimensat_time64
  getxattr lgetxattr fgetxattr getxattrat setxattr lsetxattr fsetxattr setxattrat
  listxattr llistxattr flistxattr listxattrat removexattr lremovexattr fremovexattr removexattrat`;

const EVENTS = `
  select _newselect pselect6 pselect6_time64 poll ppoll ppoll_time64 eventfd eventfd2
  epoll_create epoll_create1 epoll_ctl epoll_wait epoll_pwait epoll_pwait2
  inotify_init inotify_init1 inotify_add_watch inotify_rm_watch fanotify_mark`;

const MEMORY = `
  brk mmap mmap2 mremap munmap remap_file_pages msync madvise mincore membarrier memfd_create memfd_secret
  mprotect mseal map_shadow_stack pkey_alloc pkey_mprotect pkey_free mlock mlock2 mlockall munlock munlockall`;

const PROCESSES = `
  fork vfork execve execveat exit exit_group wait4 waitid waitpid pidfd_open process_mrelease prctl
  getpid getppid gettid getpgid getpgrp setpgid getsid setsid ptrace process_vm_readv process_vm_writev uretprobe
  getrlimit ugetrlimit setrlimit prlimit64 getrusage times uname sysinfo getrandom`;

const THREADS = `
  futex futex_time64 futex_wait futex_waitv futex_wake futex_requeue get_robust_list set_robust_list
  set_tid_address get_thread_area set_thread_area rseq`;

const SCHEDULING = `
  getcpu getpriority setpriority ioprio_get ioprio_set sched_yield sched_getaffinity sched_setaffinity
  sched_getattr sched_setattr sched_getparam sched_setparam sched_getscheduler sched_setscheduler
  sched_get_priority_min sched_get_priority_max sched_rr_get_interval sched_rr_get_interval_time64`;

const SIGNALS = `
  kill tkill tgkill pidfd_send_signal rt_sigqueueinfo rt_tgsigqueueinfo rt_sigaction sigaltstack signalfd signalfd4
  sigprocmask rt_sigprocmask rt_sigpending pause rt_sigsuspend rt_sigtimedwait rt_sigtimedwait_time64
  sigreturn rt_sigreturn restart_syscall`;

const CREDENTIALS = `
  getuid getuid32 geteuid geteuid32 getresuid getresuid32 getgid getgid32 getegid getegid32 getresgid getresgid32
  setuid setuid32 setreuid setreuid32 setresuid setresuid32 setfsuid setfsuid32
  setgid setgid32 setregid setregid32 setresgid setresgid32 setfsgid setfsgid32
  getgroups getgroups32 setgroups setgroups32 capget capset seccomp
  landlock_create_ruleset landlock_add_rule landlock_restrict_self lsm_list_modules lsm_get_self_attr lsm_set_self_attr`;

/** The adjtime calls also read the clock's state. The kernel requires CAP_SYS_TIME to change it. */
const TIME = `
  time gettimeofday clock_gettime clock_gettime64 clock_getres clock_getres_time64 adjtimex clock_adjtime clock_adjtime64
  nanosleep clock_nanosleep clock_nanosleep_time64 alarm getitimer setitimer
  timer_create timer_settime timer_settime64 timer_gettime timer_gettime64 timer_getoverrun timer_delete
  timerfd_create timerfd_settime timerfd_settime64 timerfd_gettime timerfd_gettime64`;

/** `socket` is allowed by address family, in seccomp.ts. */
const SOCKETS = `
  socketpair socketcall bind listen accept accept4 connect shutdown getsockname getpeername getsockopt setsockopt
  send sendto sendmsg sendmmsg recv recvfrom recvmsg recvmmsg recvmmsg_time64`;

const IPC = `
  ipc shmget shmat shmdt shmctl semget semop semtimedop semtimedop_time64 semctl msgget msgsnd msgrcv msgctl
  mq_open mq_unlink mq_notify mq_getsetattr mq_timedsend mq_timedsend_time64 mq_timedreceive mq_timedreceive_time64`;

const ARCHITECTURE_SPECIFIC = `
  arch_prctl modify_ldt set_tls cacheflush breakpoint arm_fadvise64_64 arm_sync_file_range
  riscv_flush_icache riscv_hwprobe s390_runtime_instr s390_pci_mmio_read s390_pci_mmio_write swapcontext`;

export const ALLOWED_SYSCALLS: readonly string[] = [
  FILE_IO,
  FILE_SYSTEM,
  EVENTS,
  MEMORY,
  PROCESSES,
  THREADS,
  SCHEDULING,
  SIGNALS,
  CREDENTIALS,
  TIME,
  SOCKETS,
  IPC,
  ARCHITECTURE_SPECIFIC,
].flatMap(words);

/** Without CAP_SYS_ADMIN, the kernel permits these calls only to create a user namespace, or inside one. */
export const NAMESPACE_SYSCALLS: readonly string[] = words(`
  clone clone3 unshare setns sethostname setdomainname pivot_root
  mount umount umount2 mount_setattr open_tree move_mount fsopen fspick fsconfig fsmount`);

/** The additional system calls of a container that has the capability. */
export const SYSCALLS_BY_CAPABILITY: Readonly<Record<string, readonly string[]>> = {
  CAP_BPF: ["bpf"],
  CAP_DAC_READ_SEARCH: ["open_by_handle_at"],
  CAP_PERFMON: ["perf_event_open"],
  CAP_SYSLOG: ["syslog"],
  CAP_SYS_ADMIN: words(`
    clone clone3 unshare setns sethostname setdomainname
    mount umount umount2 mount_setattr open_tree move_mount fsopen fspick fsconfig fsmount quotactl quotactl_fd
    bpf perf_event_open fanotify_init syslog`),
  CAP_SYS_BOOT: ["reboot"],
  CAP_SYS_CHROOT: ["chroot"],
  CAP_SYS_MODULE: ["init_module", "finit_module", "delete_module"],
  CAP_SYS_NICE: ["mbind", "get_mempolicy", "set_mempolicy", "set_mempolicy_home_node"],
  CAP_SYS_PACCT: ["acct"],
  CAP_SYS_PTRACE: ["kcmp", "pidfd_getfd", "process_madvise"],
  CAP_SYS_RAWIO: ["ioperm", "iopl"],
  CAP_SYS_TIME: ["stime", "settimeofday", "clock_settime", "clock_settime64"],
  CAP_SYS_TTY_CONFIG: ["vhangup"],
};
