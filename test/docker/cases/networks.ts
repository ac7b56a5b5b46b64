import type { Case } from "../case.ts";

const SLEEP = "busybox sleep 300";
/** Prints the number of addresses that a name has for a container. The name server is the only way to count them. */
const COUNT = `count() { echo "$1 sees $2: $(docker exec $1 nslookup -type=a $2. 2> /dev/null | grep -c '^Name:')"; }`;

export const cases: Case[] = [
  {
    name: "networks are created, listed, inspected, pruned and removed",
    script: `docker network create --label a=b --attachable first; docker network create --internal 'my net!'
      docker network create cluster; docker network create first; docker network create bridge
      docker network create -d nothing other; docker network create -d host other
      docker network ls --format '{{.Name}} {{.Driver}} {{.Scope}} {{.Internal}} {{.Labels}}'
      for filter in type=builtin label=a=b 'name=^f.*t$' driver=null dangling=true type=odd; do
        echo $filter: $(docker network ls --filter "$filter" --format '{{.Name}}' 2>&1); done
      id=$(docker network ls -q --filter name=first)
      docker network inspect $id -f '{{.Name}} {{.Attachable}} {{.EnableIPv6}} {{.IPAM.Driver}} {{json .Containers}} {{json .Options}}'
      docker network inspect missing; docker network rm missing; docker network rm bridge
      docker network prune -f --filter label=a=b; docker network rm 'my net!' cluster`,
  },
  {
    name: "names resolve only on shared user-defined networks",
    script: `${COUNT}; docker network create one; docker network create two
      docker run -d --name probe --network one ${SLEEP}
      docker run -d --name other --network two --network-alias db ${SLEEP}
      docker run -d --name My_db-1 --hostname box --network one --network-alias db ${SLEEP}
      docker exec probe ping -c 1 -W 1 my_DB-1 > /dev/null; echo "ping $?"
      id=$(docker run -d --network one --network-alias db ${SLEEP})
      for name in db box \${id:0:12} other; do count probe $name; done; count other db
      address=$(docker inspect -f '{{.NetworkSettings.Networks.two.IPAddress}}' other)
      docker exec probe ping -c 1 -W 1 $address > /dev/null; echo "isolated $?"
      docker inspect -f '{{with .NetworkSettings.Networks.one}}{{.Aliases}} {{.DNSNames}}{{end}}' My_db-1
      docker network inspect -f '{{len .Containers}}' one; docker network rm one
      docker rename My_db-1 renamed; count probe renamed; count probe my_db-1`,
  },
  {
    name: "a running container is connected and disconnected",
    script: `${COUNT}; docker network create back
      docker run -d --name db --network back ${SLEEP}; docker run -d --name web ${SLEEP}
      reach() { docker exec web ping -c 1 -W 1 $(docker inspect -f '{{.NetworkSettings.Networks.back.IPAddress}}' db) > /dev/null 2>&1; echo "ping $?"; }
      docker network connect --alias www --link db:sql back web; reach; count db www; count web sql
      docker network connect back web; docker network connect none web; docker network connect back missing
      docker inspect -f '{{range $name, $_ := .NetworkSettings.Networks}}{{$name}} {{end}}' web
      docker network disconnect back web; reach; count db www; docker network disconnect back web
      docker create --name later --network none busybox true; docker network disconnect none later
      docker network connect back later; docker inspect -f '{{len .NetworkSettings.Networks}}' later
      docker rm -f db; docker network rm back; docker start later 2>&1 | sed -E "s/network [0-9a-z]+ not/network not/"
      docker run --rm --network missing busybox true 2>&1 | grep -o 'network missing not found'`,
  },
  {
    name: "on the default bridge, only links resolve",
    script: `docker run -d --name db ${SLEEP}
      docker run --rm --link db:sql busybox sh -c 'ping -c 1 sql > /dev/null && ping -c 1 db > /dev/null; echo "linked $?"' 2> /dev/null
      docker run --rm busybox sh -c 'ping -c 1 db > /dev/null 2>&1; echo "unlinked $?"'
      docker create --link missing busybox; docker network connect --alias x bridge db; true`,
  },
  {
    name: "an internal network reaches nothing outside",
    script: `docker network create --internal inside
      docker run -d --name peer --network inside ${SLEEP}
      docker run --rm --network inside busybox sh -c "ping -c 1 peer > /dev/null; echo peer \\$?; ping -c 1 -W 1 $API_HOST > /dev/null 2>&1; echo outside \\$?"`,
  },
];
