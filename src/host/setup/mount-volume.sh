# Mounts $volume as the master's data directory, unless it is a placeholder.
# shellcheck disable=SC2015,SC2154
mount_volume() {
  data=/var/lib/tepui/master
  for _ in $(seq 900); do
    for disk in /dev/disk/by-id/*"$(echo "$volume" | cut -c 1-20)"*; do [ ! -b "$disk" ] || break 2; done
    sleep 1
  done
  [ -b "$disk" ] || fail "volume $volume is not attached"
  if ! blkid -p "$disk" >/dev/null && cmp -s -n 1048576 "$disk" /dev/zero; then mkfs.ext4 -q "$disk"; fi
  uuid=$(blkid -p -s UUID -o value "$disk") && [ -n "$uuid" ] ||
    fail "volume $volume has data but no file system, and was not formatted"
  mkdir -p $data /etc/systemd/system/tepui-master.service.d
  grep -qs " $data " /etc/fstab || printf '\nUUID=%s %s auto defaults,nofail 0 2\n' "$uuid" $data >>/etc/fstab
  printf '[Unit]\nRequiresMountsFor=%s\n' $data >/etc/systemd/system/tepui-master.service.d/volume.conf
  mountpoint -q $data || mount "$disk" $data
  systemctl daemon-reload
}
case $volume in TEPUI_*) ;; *) mount_volume ;; esac
