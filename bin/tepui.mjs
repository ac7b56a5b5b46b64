#!/bin/sh
":" /*
# The `tepui` command. This file is both a shell script and an ES module. The shell part finds a Node binary and execs it with
# the flags that must precede the script, so `tepui` is a single process that receives every signal and sets its own exit
# code. `node tepui.mjs …` runs the JavaScript part below.
# TEPUI_NODE selects a Node binary other than the package's own or the one on the PATH. TEPUI_NODE_FLAGS adds flags, which
# override those set here.
launcher=$(readlink -f -- "$0") || exit
root=${launcher%/bin/*}
bundled=$root/node/bin/node
node=${TEPUI_NODE:-node}
if [ -z "$TEPUI_NODE" ] && [ -x "$bundled" ]; then
  node=$bundled
  major=26
else
  version=$("$node" --version) || exit
  major=${version#v}
  major=${major%%.*}
fi
if [ "$major" -lt 26 ]; then
  echo "tepui needs Node 26 or newer, but $node is $version. Upgrade Node, or set TEPUI_NODE to a newer one." >&2
  exit 1
fi
main=$root/dist/cli/main.js
compiled=$root/dist/.cache
flags=
if [ -e "$root/src/cli/main.ts" ]; then
  # In a checkout the sources run directly.
  main=$root/src/cli/main.ts
  compiled=$root/node_modules/.cache/tepui
fi
# SIGUSR1 opens Node's debugger. --disable-sigusr1 blocks the signal, which an agent must receive. If it arrives before the
# agent installs its handler, the debugger opens silently on a random port, and src/host/node/no-debugger.ts closes it.
if [ "$1" = agent ]; then
  flags="$flags --inspect-port=0 --inspect-publish-uid=http"
  # Launches that use network file systems may occupy half of these threads: see src/agents/shares/host-shares.ts.
  export UV_THREADPOOL_SIZE="${UV_THREADPOOL_SIZE:-16}"
else
  flags="$flags --disable-sigusr1"
fi
# By default V8 optimizes thousands of functions when a daemon first gets busy, which then takes a fifth of its CPU time.
case "$major $1" in
"26 master" | "26 services") flags="$flags --invocation-count-for-turbofan=30000" ;;
esac
if [ "$1" = master ]; then
  # A master trades memory and some CPU time for steady latency. By default V8 shrinks the heap after a burst with long
  # collections, pretenures the short-lived objects of an update, and grows the young generation until a scavenge takes tens
  # of milliseconds.
  flags="$flags --no-memory-reducer --no-allocation-site-pretenuring --expose-gc"
  # By default a heap grows to four times its live size before the next full collection. The initial size is also the lowest
  # such limit, so that a filling heap is not collected at every step.
  flags="$flags --heap-growing-percent=50 --initial-old-space-size=160"
  # The young generation is small, so helper threads would only add work to a scavenge. With a malloc arena for each thread,
  # the buffers that threads pass to each other would keep about 100 MB of freed memory.
  flags="$flags --no-parallel-scavenge"
  export MALLOC_ARENA_MAX="${MALLOC_ARENA_MAX:-1}"
  flags="$flags --external-memory-accounted-in-global-limit"
  # A thousand requests that wait for their commit outlive a smaller young generation, and are then all promoted.
  case $NODE_OPTIONS in
  *semi[-_]space*) ;;
  *) flags="$flags --max-semi-space-size=16" ;;
  esac
fi
# Enable the compile cache (Node detects changed modules). Only in a directory that the current user owns:
# write access to the cache allows code execution, and root-owned files in another user's checkout break `npm ci`.
# Node keys the cache by user id, so the users of a system package cannot share one: each has a cache in the home directory.
if [ -z "$NODE_COMPILE_CACHE" ]; then
  if [ -x "$bundled" ]; then
    [ ! -O "$HOME" ] || export NODE_COMPILE_CACHE="$HOME/.cache/tepui/node"
  elif [ -O "$root" ]; then
    export NODE_COMPILE_CACHE="$compiled"
  fi
fi
extra_flags=$TEPUI_NODE_FLAGS
unset TEPUI_NODE TEPUI_NODE_FLAGS
# shellcheck disable=SC2086 # the flags must be split
exec "$node" $flags $extra_flags "$main" "$@"
*/;
import { existsSync } from "node:fs";
import { join } from "node:path";

const source = join(import.meta.dirname, "..", "src", "cli", "main.ts");

await import(existsSync(source) ? source : "../dist/cli/main.js");
