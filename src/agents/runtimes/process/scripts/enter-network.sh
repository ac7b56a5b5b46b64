# Arguments: the path of mount(1), the hostname, source and target pairs up to `--`, and the command.
unset OLDPWD PWD SHLVL
mount=$1
printf %s "$2" >/proc/sys/kernel/hostname || exit 125
shift 2
while [ "$1" != -- ]; do
  if [ -e "$2" ]; then "$mount" --bind "$1" "$2" || exit 125; fi
  shift 2
done
shift
unset mount
exec "$@"
