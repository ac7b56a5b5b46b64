#!/bin/bash
# Stands in for `rbd` and the kernel's client on a simulated machine. qemu-storage-daemon exports an image as a file, a loop
# device makes that a block device, and a tmpfs has its attributes in /sys/bus/rbd. The real `rbd` runs all other commands.
set -eu

# The loop device belongs to the whole host, so it must go with this process, also when the machine loses power.
serve() {
  touch disk
  CEPH_ARGS="$CEPH_ARGS --rados-osd-op-timeout=0" qemu-storage-daemon --pidfile pid \
    --blockdev "driver=rbd,node-name=image,pool=$(cat pool),image=$(cat name),user=tepui,cache.direct=on,discard=unmap" \
    --export "type=fuse,id=disk,node-name=image,mountpoint=$PWD/disk,writable=on,allow-other=off" &
  until [ -s pid ]; do kill -0 $!; sleep 0.02; done
  own=$(ip -brief -4 address show eth0 | grep -o '[0-9.]*/')
  real-rbd status "$1" | grep -F "watcher=${own%/}:" | sort -V -k 2 | sed -n '$s/.*watcher=\([^ ]*\).*/\1/p' > client_addr
  device=$(losetup --find --show --direct-io=on disk)
  exec 3< "$device"
  losetup --detach "$device"
  cut -d : -f 1 "/sys/block/${device#/dev/}/dev" > major
  cut -d : -f 2 "/sys/block/${device#/dev/}/dev" > minor
  ln -s "$PWD" "/sys/bus/rbd/devices/${device#/dev/}"
  touch ready
  wait
}

map() {
  cd "$(mktemp -d /run/rbd.XXXXXX)"
  echo "${1%/*}" > pool
  echo "${1#*/}" > name
  echo - > current_snap
  serve "$1" > log 2>&1 &
  until [ -e ready ]; do
    kill -0 $! || { cat log >&2; exit 1; }
    sleep 0.02
  done
  # A test can hold a takeover at this step.
  [ ! -e /run/pause-rbd ] || echo paused > /run/pause-rbd
  while [ -e /run/pause-rbd ]; do sleep 0.05; done
}

unmap() {
  if [[ $1 != *force* && -e /sys/fs/ext4/${2#/dev/} ]]; then
    echo 'rbd: unmap failed: (16) Device or resource busy' >&2
    exit 16
  fi
  cd -P "/sys/bus/rbd/devices/${2#/dev/}"
  rm "/sys/bus/rbd/devices/${2#/dev/}"
  pid=$(cat pid)
  # Like the kernel's client, the daemon stops watching the image before it exits.
  kill "$pid"
  timeout 5 tail --pid "$pid" --sleep-interval 0.02 -f /dev/null || kill -KILL "$pid"
}

case "$1 ${2-}" in
'device map') map "${!#}" ;;
'device unmap') unmap "$3" "$4" ;;
*) exec real-rbd "$@" ;;
esac
