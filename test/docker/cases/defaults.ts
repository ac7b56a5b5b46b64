import type { Case } from "../case.ts";

/** Prints what a process can find out about its container, apart from the differences in docs/reference/docker-compatibility.md. */
const SURVEY = `cat > survey <<'END'
id; umask; pwd; env | sort; ulimit -a; ulimit -Ha
grep -E '^(Cap|Groups|NoNewPrivs|Seccomp:|SigIgn|SigBlk)' /proc/self/status
sed -E 's/,(lowerdir|upperdir|workdir|uuid)=[^, ]*//g' /proc/mounts | cut -d ' ' -f 2-4 | sort -u
stat -c '%N %A %u %g %t %T' /dev/* /dev/pts/* /etc/hosts /etc/hostname /etc/resolv.conf /.dockerenv / /tmp; ls -A /
sed "s/$(hostname -i)/ADDRESS/" /etc/hosts; cat /etc/hostname /proc/sys/kernel/domainname
cd /proc/sys; grep . net/ipv4/ip_unprivileged_port_start net/ipv4/ping_group_range net/core/somaxconn kernel/shmmax
ls /proc/self/fd /sys/class/net; cat /sys/class/net/lo/flags
END`;

export const cases: Case[] = [
  {
    name: "every user can listen on port 80 and send pings, unless a sysctl says otherwise",
    script: `for network in bridge none; do docker run --rm --user 1000 --network $network busybox sh -c '
        httpd -p 80; echo httpd $?; cat /proc/sys/net/ipv4/ping_group_range'; done
      docker run --rm --user 1000 --sysctl net.ipv4.ip_unprivileged_port_start=1024 busybox httpd -p 80; true`,
  },
  {
    name: "a container's surroundings are the same",
    script: `${SURVEY}
      for user in 0 1000 nobody; do docker run --rm --user $user busybox sh -c "$(cat survey)" 2>&1; done
      docker run -d --name box --add-host db:10.1.2.3 --dns-search example.com busybox sleep 300 > /dev/null
      docker exec box sh -c "$(cat survey)" 2>&1`,
  },
  {
    name: "the log driver none leaves output only to attached clients",
    script: `docker run --name quiet --log-driver none busybox sh -c 'seq 100000; echo error >&2' 2> errors | md5sum; cat errors
      docker logs quiet; echo "logs $?"; docker inspect -f '{{json .HostConfig.LogConfig}}' quiet
      docker start -a quiet 2>&1 | wc -l`,
  },
  {
    name: "a container that is just exiting can be committed",
    script: `for delay in 0 0.02 0.05 0.1 0.2 0.4; do
        docker commit $(docker run -d busybox sleep $delay) exiting > /dev/null; echo "commit $?"; docker rmi exiting > /dev/null; done`,
  },
];
