# The seccomp profile denies keyrings. A step cannot have its own PID namespace, because the masked paths of the
# container's /proc forbid a second mount of it. So this wrapper finds the processes that a step leaves behind by their
# root directory, and kills them. runc itself waits for those that keep its output open.
# shellcheck disable=SC3013 # BusyBox has -ef
runc=$(command -v buildkit-runc || command -v runc)
bundle=; previous=; command=
for word; do
  shift; set -- "$@" "$word"
  [ "$previous" != --bundle ] || bundle=$word
  [ "$word" != run ] || { command=run; set -- "$@" --no-new-keyring --pid-file /run/tepui/$$.pid; }
  previous=$word
done
[ "$command" = run ] || exec "$runc" "$@"
# shellcheck disable=SC2015 # either failure is fatal
sed -i "$ISOLATE_STEP" "$bundle/config.json" && grep -q '{"type":"user"}' "$bundle/config.json" ||
  { echo "cannot give the step its own user namespace" >&2; exit 1; }
sweep() { for process in /proc/[0-9]*; do [ ! "$process/root" -ef "$bundle/rootfs" ] || kill -9 "${process#/proc/}"; done; }
while sleep 1; do [ ! -s /run/tepui/$$.pid ] || [ -e "/proc/$(cat /run/tepui/$$.pid)" ] || sweep; done > /dev/null 2>&1 &
"$runc" "$@"; code=$?
kill $!; sweep 2> /dev/null; rm -f /run/tepui/$$.pid
exit $code
