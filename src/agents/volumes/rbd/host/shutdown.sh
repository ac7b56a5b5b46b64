#!/bin/sh
# Stops the tasks of Ceph volumes and detaches their images, while the machine shuts down and still has its network.
[ "$(systemctl is-system-running)" = stopping ] || exit 0

GRACE_SECONDS=30
images=$(grep -ls '^tepui-' /sys/bus/rbd/devices/*/name | cut -d / -f 6)

# Prints the processes that have a file of a volume open, and those of the containers that mount one.
users() {
  find /proc/[0-9]*/fd /proc/[0-9]*/cwd /proc/[0-9]*/exe -maxdepth 1 -lname '/run/tepui-ceph/*' | cut -d / -f 3
  for id in $images; do
    grep -l " /dev/rbd$id " /proc/[0-9]*/mountinfo | cut -d / -f 3 | while read -r pid; do
      # shellcheck disable=SC3013 # dash, bash and busybox have -ef.
      [ "/proc/$pid/root" -ef / ] || echo "$pid"
    done
  done
} 2> /dev/null

# Arguments: a signal, and the seconds to wait.
stop_users() {
  users | sort -u | while read -r pid; do kill -s "$1" "$pid"; done
  deadline=$(($(date +%s) + $2))
  while [ -n "$(users)" ] && [ "$(date +%s)" -lt "$deadline" ]; do sleep 0.5; done
}

stop_users TERM "$GRACE_SECONDS"
stop_users KILL 5
for id in $images; do
  (
    point=$(findmnt --first-only --noheadings --output TARGET --source "/dev/rbd$id")
    sync --file-system "$point"
    umount --all-targets "/dev/rbd$id"
    # This ends the copies of the mount in other mount namespaces.
    rmdir "$point"
    CEPH_CONF=/dev/null rbd device unmap --no-mon-config --options=noudev "/dev/rbd$id"
  ) &
done
wait
