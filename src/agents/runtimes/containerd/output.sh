# Copies a container's output to the sandbox $1, with copy-functions.sh. Descriptors 3 and 4 are the container's stdout and
# stderr; writing a byte to 5 lets it start. The files are opened once, before that, because the task could later replace them.
trap '' HUP PIPE TERM
exec 6>>"$1/stdout" 7>>"$1/stderr" || exit 1
echo >&5
exec 5>&-

copy 7 <&4 >&7 &
copy 6 <&3 >&6
wait
