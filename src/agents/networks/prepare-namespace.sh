# Prepares a new network namespace, and prints "up" if its loopback interface is up.
echo 0 >/proc/sys/net/ipv4/ip_unprivileged_port_start
echo 0 2147483647 >/proc/sys/net/ipv4/ping_group_range
ip link set lo up && echo up
exit 0
