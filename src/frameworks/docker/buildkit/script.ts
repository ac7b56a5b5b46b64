// The script that runs buildkitd in a container with no more than the default capabilities. It needs a shell, unshare,
// mkfifo, sed and runc. The official rootless image would need an unmasked /proc or setuid programs, and maps only 65,536 ids.
import { readFileSync } from "node:fs";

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

const RUNC_WRAPPER = `#!/bin/sh
ISOLATE_STEP='${ISOLATE_STEP}'
${readFileSync(new URL("./runc-wrapper.sh", import.meta.url), "utf8")}`;

/** The engine prunes the cache itself, because BuildKit could delete a result before the engine has read it. */
const FLAGS = [
  `--root ${CACHE_DIRECTORY} --addr tcp://0.0.0.0:${BUILDER_PORT} --tlscacert ca.pem --tlscert cert.pem --tlskey key.pem`,
  "--containerd-worker=false --oci-worker=true --oci-worker-gc=false",
  "--oci-worker-no-process-sandbox --oci-worker-binary /run/tepui/runc",
].flatMap((line) => line.split(" "));

const SCRIPT = readFileSync(new URL("./builder.sh", import.meta.url), "utf8");

/** The arguments of the container's shell. */
export const BUILDER_COMMAND = ["-c", SCRIPT, "sh", RUNC_WRAPPER, `${MAPPED_IDS}`, ...FLAGS];
