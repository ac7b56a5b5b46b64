# The shim of one task. shim-script.ts prepends copy-functions.sh, confine.sh, the uppercase variables and `exec_command`. The
# arguments are those of `confine`, and descriptor 3 leads to the agent.

copier() {
  trap '' HUP PIPE TERM
  exec <&"$1" >&"$2" 2>/dev/null 3>&- 4<&- 5<&- 8>&- 9>&-
  copy "$2"
}

# Replaces stdout and stderr with pipes that lead to them. The FIFOs' mode lets any user of the task reopen them, and their
# directory keeps others out. On a file system without FIFOs, the shell keeps the files.
pipe_output() {
  mkfifo -m 666 "$1" "$2" || return
  # While 8 and 9 are open, no open blocks and no copier reads EOF.
  # shellcheck disable=SC2094
  exec 8<>"$1" 9<>"$2" 4<"$1" 5<"$2" 6>&1 7>&2
  copier 4 6 &
  copier 5 7 &
  exec >"$1" 2>"$2" 6>&- 7>&- 4<&- 5<&- 8>&- 9>&-
}

# Takes the fields of the command's /proc/<pid>/stat and prints two shortened stat lines, for the command and the shim. Shells
# read one byte at a time (0.5 ms per line), so the lines, which the shim reads back, are kept short, and the shim's own stat
# is not read. The command's start time serves as an upper bound for the shim's.
record() {
  echo "$1 $2 $3 $4 $5 $6 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 ${22}"
  echo "$$ (sh) S 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 ${22}"
}

report() { echo "$*" >&3; } 2>/dev/null

trap : HUP INT PIPE TERM
[ "$PIPES_OUTPUT" = false ] || pipe_output "$DIR/out.fifo" "$DIR/err.fifo"
unset OLDPWD PWD SHLVL
(
  read -r self </proc/self/stat || exit "$SHIM_FAILED_CODE"
  # shellcheck disable=SC2086 # the fields must be split
  record $self >"$DIR/started" || exit "$SHIM_FAILED_CODE"
  [ -z "$SANDBOX_OWNER" ] || chown "$SANDBOX_OWNER" . || exit "$SHIM_FAILED_CODE"
  confine "$@" || exit "$SHIM_FAILED_CODE"
  # The agent may have exited in the meantime.
  trap '' PIPE
  report ready "$ID"
  trap - PIPE
  exec 3>&-
  [ -z "$TERMINAL_ROWS" ] || stty rows "$TERMINAL_ROWS" cols "$TERMINAL_COLUMNS"
  # Some programs reopen the terminal by its path, which only its owner may do.
  [ -z "$TERMINAL_OWNER" ] || chown "$TERMINAL_OWNER" /dev/stdin
  exec_command
)
code=$?
# Lets the copiers finish while the exit is recorded.
[ "$PIPES_OUTPUT" = false ] || exec >/dev/null 2>&1
read -r pid _ <"$DIR/started" && kill -s KILL -- "-$pid" 2>/dev/null
printf '%03d\n' "$code" 1<>"$DIR/exit"
report ended "$ID" "$code"
