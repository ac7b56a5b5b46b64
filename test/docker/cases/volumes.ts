import type { Case } from "../case.ts";

export const cases: Case[] = [
  {
    name: "a named volume keeps its data until it is removed",
    script: `docker volume create --label a=b data; docker volume create data
      docker volume inspect -f '{{.Name}} {{.Driver}} {{.Scope}} {{json .Labels}} {{json .Options}}' data
      docker run --name writer -v data:/mnt busybox sh -c 'echo kept > /mnt/file'
      docker run --rm --volumes-from writer:ro busybox sh -c 'ls /mnt; cat /mnt/file; touch /mnt/other 2>&1'
      docker volume rm data nothing; docker volume rm -f nothing; docker volume create a/b
      docker rm -v writer; docker volume ls -q -f label=a=b -f dangling=true -f name=^da; docker volume rm data
      docker run --rm -v data:/mnt -v filled:/etc --mount src=empty,dst=/tmp,volume-nocopy busybox ls /mnt /etc/passwd`,
  },
  {
    name: "a volume is filled while it is empty, also through a read-only mount",
    script: `docker run --rm -v data:/missing busybox ls /missing
      docker run --rm -v data:/tmp:ro busybox stat -c '%a %u' /tmp
      docker run --rm -v data:/usr:nocopy busybox ls /usr
      docker run --rm -v data:/usr:ro busybox ls /usr
      docker run --rm -v data:/tmp busybox sh -c 'stat -c %a /tmp; ls /tmp'`,
  },
  {
    name: "volumes nest, and keep their mount options",
    script: `docker run --rm -v html:/html -v conf:/html/config -v /html/cache busybox touch /html/a /html/config/b /html/cache/c
      docker run --rm -v html:/html -v conf:/conf busybox sh -c 'find /html /conf | sort'
      docker volume create --opt type=tmpfs --opt device=tmpfs --opt o=size=1m memory
      docker volume inspect -f '{{json .Options}}' memory; docker volume rm memory`,
  },
  {
    name: "anonymous volumes go with rm -v or prune, and named ones with prune --all",
    script: `docker run --rm -v /a -v named:/n busybox true; docker volume ls -q
      docker create --name aa -v /a busybox > /dev/null; docker volume prune -f
      name=$(docker inspect -f '{{range .Mounts}}{{.Name}}{{end}}' aa)
      docker create --name bb -v $name:/a busybox > /dev/null; docker rm -v aa; docker rm -v bb
      docker volume ls -q | wc -l; docker volume prune -f; docker volume prune -af --filter label=none
      docker volume prune -af; docker volume ls -q`,
  },
];
