# Runs the shell command $1 with pipes that lead to this script's stdout and stderr, and exits with its code. It needs
# copy-functions.sh, but no disk space. It must lead a process group, in which it ends the background processes that hold the pipes.
copier() { PATH=/usr/bin:/bin:$PATH; copy "$1" >&"$1"; }
run() { (trap - TERM; exec /bin/sh -c "$1" 3>&- 4>&- 6>&- 7>&-); echo $? >&3; kill -s TERM 0; }
trap '' TERM
exec 6>&1 7>&2
exit "$({ { run "$1" 2>&1 >&4 | copier 7; } 4>&1 | copier 6; } 3>&1)"
