# Prints a file from an allowed directory. Arguments: FILE DIRECTORY...
exec <"$1"; shift
mount=$(sed -n 's/^mnt_id:[[:space:]]*//p' /proc/self/fdinfo/0)
path=$(readlink -n /proc/self/fd/0; echo /)
[ -f /proc/self/fd/0 ] && grep -q "^$mount " /proc/self/mountinfo &&
  for dir; do case $path in "$dir"/*) exec cat;; esac; done
echo "it has a symlink out of the allowed directories (rule host-mounts)" >&2; exit 1
