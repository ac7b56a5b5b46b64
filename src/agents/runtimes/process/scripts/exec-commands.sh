# Prepares the helper shell that runs short commands. exec-commands.ts prepends confine.sh and the uppercase variables.

# A shell's background jobs ignore SIGINT and SIGQUIT. Not every env(1) can restore the defaults.
restore_signals=--default-signal=INT,QUIT
"$ENV_PROGRAM" "$restore_signals" true || restore_signals=

# `run ID SANDBOX OOM_SCORE CGROUP...` calls `exec_command`, whose arguments precede the command.
run() {
  id=$1 sandbox=$2
  shift 2
  (
    read -r self </proc/self/stat || exit "$SHIM_FAILED_CODE"
    # The record only serves a restarted agent, so a full disk must not fail a health check.
    printf '%s\n' "$self" >>"$RECORD_FILE"
    confine "$@" && cd "$sandbox" || exit "$SHIM_FAILED_CODE"
    echo "begun $id ${self%% *}" >&3
    exec 3>&-
    unset OLDPWD PWD SHLVL
    if [ -n "$restore_signals" ]; then exec_command "$ENV_PROGRAM" "$restore_signals"; else exec_command; fi
  ) </dev/null >/dev/null 2>&1
  echo "ended $id $?" >&3
}
