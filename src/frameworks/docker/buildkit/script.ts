// The script that runs buildkitd in a container with no more than the default capabilities. It needs a shell, unshare,
// mkfifo, sed and runc. The official rootless image would need an unmasked /proc or setuid programs, and maps only 65,536 ids.

export const CACHE_DIRECTORY = "/var/lib/buildkit";
export const BUILDER_PORT = 1234;

/** Each id maps to itself, but not the last, since BuildKit takes a complete map for the host's. */
const MAPPED_IDS = 4_294_967_294;
const ID_MAP = `[{"containerID":0,"hostID":0,"size":${MAPPED_IDS}}]`;

/**
 * A sed script that gives a step its own user namespace. All steps share /proc, where a process of the same user
 * namespace could read another's secrets and SSH socket through `root` and `environ`. HIDE_PROCESSES_VARIABLE also hides
 * the arguments. With SYS_PTRACE, which applies only within the step, root still sees the step's other users' processes.
 * Quotes inside JSON strings are escaped, so no command or variable matches.
 */
const ISOLATE_STEP = [
  `s/"namespaces":\\[/"uidMappings":${ID_MAP},"gidMappings":${ID_MAP},&{"type":"user"},/`,
  ...["bounding", "effective", "permitted"].map((set) => `s/"${set}":\\[/&"CAP_SYS_PTRACE",/`),
].join("; ");

/**
 * The seccomp profile denies keyrings. A step cannot have its own PID namespace, because the masked paths of the
 * container's /proc forbid a second mount of it. So this wrapper finds the processes that a step leaves behind by their
 * root directory, and kills them. runc itself waits for those that keep its output open.
 */
const RUNC_WRAPPER = `#!/bin/sh
runc=$(command -v buildkit-runc || command -v runc)
bundle=; previous=; command=
for word; do
  shift; set -- "$@" "$word"
  [ "$previous" != --bundle ] || bundle=$word
  [ "$word" != run ] || { command=run; set -- "$@" --no-new-keyring --pid-file /run/tepui/$$.pid; }
  previous=$word
done
[ "$command" = run ] || exec "$runc" "$@"
sed -i '${ISOLATE_STEP}' "$bundle/config.json" && grep -q '{"type":"user"}' "$bundle/config.json" ||
  { echo "cannot give the step its own user namespace" >&2; exit 1; }
sweep() { for process in /proc/[0-9]*; do [ ! $process/root -ef "$bundle/rootfs" ] || kill -9 \${process#/proc/}; done; }
while sleep 1; do [ ! -s /run/tepui/$$.pid ] || [ -e /proc/$(cat /run/tepui/$$.pid) ] || sweep; done > /dev/null 2>&1 &
"$runc" "$@"; code=$?
kill $!; sweep 2> /dev/null; rm -f /run/tepui/$$.pid
exit $code`;

/** The engine prunes the cache itself, because BuildKit could delete a result before the engine has read it. */
const FLAGS = [
  `--root ${CACHE_DIRECTORY} --addr tcp://0.0.0.0:${BUILDER_PORT} --tlscacert ca.pem --tlscert cert.pem --tlskey key.pem`,
  "--containerd-worker=false --oci-worker=true --oci-worker-gc=false",
  "--oci-worker-no-process-sandbox --oci-worker-binary /run/tepui/runc",
].join(" ");

/**
 * Only a process outside the new user namespace can map more than one id. The inner shell stays, to reap orphans.
 * Unless name servers are configured, BuildKit replaces one on loopback with Google's.
 */
export const BUILDER_SCRIPT = `exec 2>&1
set -e
mkdir -p /run/tepui; cd /run/tepui
echo "$TLS_CA" > ca.pem; echo "$TLS_CERT" > cert.pem; echo "$TLS_KEY" > key.pem; unset TLS_KEY
cat > runc << 'END'
${RUNC_WRAPPER}
END
grep -qs '^\\[dns]' /etc/buildkit/buildkitd.toml || {
  mkdir -p /etc/buildkit
  printf '\\n[dns]\\nnameservers = [%s]\\n' "$(sed -n 's/^nameserver *\\([^ ]*\\).*/"\\1",/p' /etc/resolv.conf)" >> /etc/buildkit/buildkitd.toml
}
chmod +x runc; mkfifo unshared mapped
(set +e; read line < unshared; for ids in uid gid; do echo 0 0 ${MAPPED_IDS} > /proc/$$/\${ids}_map; done; echo > mapped) &
exec unshare -U sh -c 'echo > unshared; read line < mapped; unshare -m buildkitd ${FLAGS}; exit $?'`;
