#!/bin/bash
# Runs a command with the Rust coreutils ahead of GNU's, as on Ubuntu 25.10 and later. Needs root, apt and patchelf.
# They appear in /usr/local/sbin of a private mount namespace, so that programs with an empty environment find them too.
# Debian 12's version is years older than Ubuntu's, so this unpacks that of Debian unstable, with its libraries.
set -euo pipefail
dir=${TEPUI_TEST_CACHE:-/var/cache/tepui-tests}/rust-coreutils

unpack() (
  umask 022
  rm -rf "$dir"
  mkdir -p "$dir"/{lists/partial,links}
  cd "$dir"
  echo 'deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg target=Packages] http://deb.debian.org/debian sid main' >sid.list
  apt=(apt-get -qq -o "Dir::Etc::sourcelist=$dir/sid.list" -o Dir::Etc::sourceparts=- -o "Dir::State::lists=$dir/lists" -o "Dir::Cache=$dir")
  "${apt[@]}" update
  "${apt[@]}" download rust-coreutils libc6 libgcc-s1 libselinux1 libpcre2-8-0 libssl3t64 libsystemd0
  for package in *.deb; do dpkg -x "$package" .; done
  libraries=$dir/usr/lib/$(uname -m)-linux-gnu
  program=$(realpath usr/bin/coreutils)
  patchelf --set-interpreter "$libraries"/ld-linux-*.so.? "$program"
  patchelf --force-rpath --set-rpath "$libraries" "$program"
  # Ubuntu takes these from other packages.
  for name in $("$program" --list | grep -vxE 'hostname|kill|more|uptime'); do ln "$program" "links/$name"; done
  links/env --version
  mv links bin
)

[ -d "$dir/bin" ] || unpack
PATH=/usr/local/sbin:$PATH exec unshare --mount sh -c 'mount --bind "$0" /usr/local/sbin && exec "$@"' "$dir/bin" "$@"
