# Runs buildkitd. $1 is the text of runc's wrapper, $2 the number of ids to map, and the other arguments are the daemon's.
exec 2>&1
set -e
mkdir -p /run/tepui /etc/ssl/certs
cd /run/tepui
printf '%s\n' "$1" > runc
chmod +x runc
mapped_ids=$2
shift 2
echo "$TLS_CA" > ca.pem; echo "$TLS_CERT" > cert.pem; echo "$TLS_KEY" > key.pem
printf '\n%s\n' "$TRUSTED_CAS" >> /etc/ssl/certs/ca-certificates.crt
unset TLS_KEY TRUSTED_CAS

# Unless name servers are configured, BuildKit replaces one on loopback with Google's.
grep -qs '^\[dns]' /etc/buildkit/buildkitd.toml || {
  mkdir -p /etc/buildkit
  printf '\n[dns]\nnameservers = [%s]\n' "$(sed -n 's/^nameserver *\([^ ]*\).*/"\1",/p' /etc/resolv.conf)" >> /etc/buildkit/buildkitd.toml
}

# Only a process outside the new user namespace can map more than one id. The inner shell stays, to reap orphans.
mkfifo unshared mapped
(set +e; read -r _ < unshared; for ids in uid gid; do echo 0 0 "$mapped_ids" > /proc/$$/${ids}_map; done; echo > mapped) &
exec unshare -U sh -c 'echo > unshared; read line < mapped; unshare -m buildkitd "$@"; exit $?' sh "$@"
