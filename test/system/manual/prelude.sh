# Sourced before each example: the functions that rules.ts and run-examples.ts use.
set -eo pipefail

# npx would find the same command, half a second later.
npx() { "$@"; }

# Fails on an HTTP error and on a redirect that is not followed. On a secured cluster it adds what docs/guides/installation.md says to add.
curl() {
  local options=(--silent --show-error --fail-with-body --location --max-redirs 0) args=() arg
  for arg; do
    [[ $arg =~ ^-[A-Z]*L$ ]] && options+=(--max-redirs 5)
    if [[ $arg =~ ^(http://)?(localhost|10\.0\.0\.1):((5050|8080).*) ]]; then
      arg=localhost:${BASH_REMATCH[3]}
      [ -z "$TEPUI_CA" ] || arg=${arg/#localhost:8080/localhost:5059}
      [ -z "$TEPUI_CA" ] || options+=(--proto-default https --cacert "$TEPUI_CA")
      [ -z "$TEPUI_CERT" ] || options+=(--cert "$TEPUI_CERT" --key "$TEPUI_KEY")
      [ -z "$TEPUI_TOKEN" ] || options+=(--location-trusted --oauth2-bearer "$TEPUI_TOKEN")
    fi
    args+=("$arg")
  done
  command curl "${args[@]}" "${options[@]}"
}

# Runs the command line $2, whose output must match $1.
prints() {
  eval "$2" | tee "$HOME/output"
  grep -qE "$1" "$HOME/output" || { echo "the output does not match $1" >&2; return 1; }
}

# Runs the command line $2 until its output matches $1.
until_prints() {
  : > "$HOME/output"
  set -m
  eval "$2" > "$HOME/output" 2>&1 &
  set +m
  for _ in $(seq 300); do
    grep -qE "$1" "$HOME/output" && { kill -- -$! 2> /dev/null || true; return; }
    sleep 0.1
  done
  cat "$HOME/output"
  kill -- -$!
  return 1
}

# Runs a command in a terminal and types $1 until it exits.
in_terminal() {
  local input=$1
  shift
  [ "$1" != npx ] || shift
  (while sleep 1 && echo "$input"; do :; done 2> /dev/null &) | script -qec "$*" /dev/null
}

# Starts the framework "run $1" with one task, in the role $2 if there is one, unless it runs already.
framework() {
  [ ! -e "$HOME/framework-$1" ] || return 0
  tepui run --name "$1" --role "${2:-*}" --cpus 0.1 --mem 32 -- 'exec sleep 600' < /dev/null > "$HOME/framework-$1" 2>&1 &
  until grep -q TASK_RUNNING "$HOME/framework-$1"; do kill -0 $!; sleep 0.1; done
}

# The agents of `tepui up` share a hostname, so one of them is addressed by its id.
hostname_or_id() {
  if [ -n "$TEPUI_CA" ]; then echo "$1"; else tepui agents list --json | grep -o '[0-9a-f-]*-S0' | head -1; fi
}
