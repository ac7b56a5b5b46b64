#!/bin/bash
# Starts a Ceph of one monitor and one OSD, which keeps its data in memory. It has the pool `volumes`. The script prints the
# key of the user `tepui`. Arguments: a new directory, and the address to listen on.
set -eu
mkdir -p "$1/osd"
cd "$1"
exec 3>&1 >&2
fsid=$(cat /proc/sys/kernel/random/uuid)
monitor="[v2:$2:3300,v1:$2:6789]"
export CEPH_CONF=$1/ceph.conf
cat > ceph.conf << END
[global]
fsid = $fsid
mon host = $monitor
keyring = $1/keyring
run dir = $1
crash dir = $1
admin socket =
log file = $1/\$name.log
mon cluster log file = $1/cluster.log
osd pool default size = 1
osd pool default pg autoscale mode = off
osd crush chooseleaf type = 0
[mon]
mon data = $1/mon
mon data avail crit = 0
paxos propose interval = 0.1
[osd]
public addr = $2
cluster addr = $2
osd data = $1/osd
# The default of Debian 13 is a relative path.
osd class dir = /usr/lib/$(uname -m)-linux-gnu/rados-classes
osd objectstore = memstore
memstore device bytes = 2000000000
osd op queue = wpq
osd op thread suicide timeout = 3600
END

ceph-authtool keyring --create-keyring --gen-key -n mon. --cap mon 'allow *'
ceph-authtool keyring --gen-key -n client.admin --cap mon 'allow *' --cap osd 'allow *'
ceph-authtool keyring --gen-key -n osd.0 --cap mon 'profile osd' --cap osd 'allow *'
ceph-authtool keyring --gen-key -n client.tepui --cap mon 'profile rbd' --cap osd 'profile rbd pool=volumes'
monmaptool --create --fsid "$fsid" --addv a "$monitor" monmap
ceph-mon -i a --mkfs --monmap monmap
setsid ceph-mon -f -i a > mon.out 2>&1 3>&- &

timeout 100 ceph osd create "$fsid"
ceph-osd -i 0 --mkfs --osd-uuid "$fsid"
setsid ceph-osd -f -i 0 > osd.out 2>&1 3>&- &
echo $! > osd.pid
timeout 100 ceph osd pool create volumes 4
timeout 100 rbd pool init volumes
ceph-authtool keyring --print-key -n client.tepui >&3
