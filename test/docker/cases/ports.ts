import type { Case } from "../case.ts";

/** Waits until the container's program listens. */
const LISTENING = `listening() { docker exec $1 sh -c "until netstat -ln | grep -q :$2; do sleep 0.05; done"; }`;

export const cases: Case[] = [
  {
    name: "published ports forward TCP with half-close, and are exclusive until the container stops",
    script: `${LISTENING}; docker run -d --name count -p 18080:7 -p 80:7 -p 8080:7 --expose 9/udp busybox nc -ll -p 7 -e wc -c
      listening count 7; docker port count | sort; docker ps --format '{{.Ports}}'
      for port in 18080 80 8080; do $PYTHON -c "
import socket
s = socket.create_connection(('$API_HOST', $port)); s.sendall(b'x' * 300000); s.shutdown(socket.SHUT_WR)
print(s.makefile().read().strip())"; done
      docker create --name second -p 18080:80 busybox true; docker start second 2>&1 | grep -o 'Bind for.*allocated'
      docker run -d --name range -p 18080-18082:80 busybox sleep 300; docker port range 80 | grep -c ':1808[12]$'
      docker stop -t 0 count; docker inspect -f '{{json .NetworkSettings.Ports}}' count; docker start second`,
  },
  {
    name: "free ports are chosen for -P, and UDP is forwarded",
    // BusyBox has no UDP server, so the container counts the datagrams for closed ports.
    script: `docker run -d --name sink -P --expose 7/udp -p 127.0.0.1::80 busybox sleep 300
      docker port sink | sed -E 's/:[0-9]{5}$/:PORT/' | sort
      echo ping > /dev/udp/$API_HOST/$(docker port sink 7/udp | head -1 | cut -d: -f2)
      docker exec sink timeout 10 sh -c 'until grep -q "^Udp: 0 1 " /proc/net/snmp; do sleep 0.05; done; echo received'
      docker start $(docker create -p 203.0.113.9:18081:80 busybox true) 2>&1 | grep -o 'bind: cannot assign requested address'`,
  },
];
