import type { Case } from "../case.ts";

/** Responds with the client's address, and listens only on the address of its hostname. */
const SERVER = `busybox sh -c 'mkdir -p /www/cgi-bin; cd /www; printf "#!/bin/sh\\necho; echo \\$REMOTE_ADDR" > cgi-bin/me
  chmod +x cgi-bin/me; exec httpd -f -p $(hostname -i):80'`;
const LISTENING = `listening() { docker exec $1 sh -c "until netstat -ln | grep -q ':80 '; do sleep 0.05; done"; }`;
const PROJECT = `cat > compose.yaml <<'END'
name: tunnel
x-base: &base { image: busybox, stop_grace_period: 0s }
services:
  vpn:
    <<: *base
    command: sleep 300
    hostname: gate
    extra_hosts: ["far:10.1.2.3"]
    ports: ["18090:80"]
    networks: { lan: { ipv4_address: 172.29.0.9 } }
  app:
    <<: *base
    command: sh -c 'hostname > index.html; exec httpd -f'
    network_mode: service:vpn
  probe:
    <<: *base
    command: sleep 300
    networks: [lan]
networks: { lan: { ipam: { config: [{ subnet: 172.29.0.0/24 }] } } }
END`;

export const cases: Case[] = [
  {
    name: "127.0.0.11 resolves names over UDP and TCP on a user-defined network",
    script: `docker network create back; docker run -d --name db --network back busybox sleep 300
      docker run -d --name late busybox sleep 300; docker network connect back late
      address=$(docker inspect -f '{{.NetworkSettings.Networks.back.IPAddress}}' db)
      for name in db late; do docker exec $name nslookup -type=a db. 127.0.0.11 | grep -c "^Address: $address$"; done
      query='\\0\\24\\0\\1\\1\\0\\0\\1\\0\\0\\0\\0\\0\\0\\2db\\0\\0\\1\\0\\1'
      docker exec db sh -c "(printf '$query'; sleep 1) | timeout 3 nc 127.0.0.11 53" | tail -c 4 | od -An -tu1 | xargs | tr ' ' . | grep -cx $address`,
  },
  {
    name: "containers have the addresses of their network's subnet",
    script: `${LISTENING}; docker network create --subnet 172.28.0.0/16 --ip-range 172.28.5.0/24 --gateway 172.28.0.1 --aux-address nas=172.28.5.0 lan
      docker network inspect -f '{{json .IPAM.Config}}' lan
      docker run -d --name web --network lan --ip 172.28.0.10 -p 18091:80 ${SERVER}; listening web
      for flags in '' '--ip 172.28.0.11' '--ip 172.28.0.12'; do docker run --rm --network lan $flags busybox sh -c '
        wget -qO- 172.28.0.10/cgi-bin/me; hostname -i; nslookup -type=a web. | grep -c "^Address: 172.28.0.10$"'; done
      curl -sS -m 5 -o /dev/null -w '%{http_code}\\n' $API_HOST:18091/cgi-bin/me
      docker inspect -f '{{with .NetworkSettings.Networks.lan}}{{.IPAddress}} {{.IPPrefixLen}} {{.Gateway}} {{json .IPAMConfig}}{{end}}' web
      docker run -d --name late busybox sleep 300; docker network connect --ip 172.28.0.20 lan late
      docker exec late wget -qO- web/cgi-bin/me; docker restart -t 0 web; listening web; docker exec late wget -qO- 172.28.0.10/cgi-bin/me
      docker exec web ping -c 1 172.28.0.20 > /dev/null; echo "ping $?"
      docker network disconnect lan late; docker exec late ip address | grep -c 172.28
      docker run --rm --network lan --ip 172.28.0.10 busybox true 2>&1 | grep -om1 'Address already in use'
      docker create --network lan --ip 10.9.9.9 busybox true 2>&1 | grep -o 'no configured subnet.*'
      docker network create --subnet 172.28.1.0/24 other 2>&1 | grep -o 'Pool overlaps.*'`,
  },
  {
    name: "a container shares the network of another",
    script: `${LISTENING}; ${PROJECT}
      docker compose up --detach 2> /dev/null; listening tunnel-app-1
      docker compose exec -T probe wget -qO- 172.29.0.9; curl -sS -m 5 $API_HOST:18090
      docker compose exec -T app sh -c 'ping -c 1 probe > /dev/null; echo "ping $?"; grep far /etc/hosts'
      docker inspect -f '{{.HostConfig.NetworkMode}} {{.Config.Hostname}} {{json .NetworkSettings.Networks}}' tunnel-app-1
      docker run --rm --network container:tunnel-app-1 busybox wget -qO- 127.0.0.1
      for flag in '-p 80' '-h x' '--dns 10.1.1.1' '--expose 80'; do docker create --network container:tunnel-vpn-1 $flag busybox true; done
      docker network connect tunnel_lan tunnel-app-1 2>&1 | grep -o 'container sharing.*'
      docker stop tunnel-vpn-1; docker exec tunnel-app-1 wget -qO- 127.0.0.1
      docker restart tunnel-app-1 2>&1 | grep -o 'cannot join network'
      docker compose up --detach 2> /dev/null; listening tunnel-app-1; curl -sS -m 5 $API_HOST:18090`,
  },
];
