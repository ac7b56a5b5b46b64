// Images: names, removal, archives, commit and import.
import type { Case } from "../case.ts";

/** dockerd also lists the deleted layers. */
const WITHOUT_LAYERS = "sed 's/sha256:.*//' | sort -u";

export const cases: readonly Case[] = [
  {
    name: "tags, filters and inspection",
    script: `docker pull busybox | grep -v Digest; docker pull -q busybox:latest
      docker tag busybox t-a:1; docker tag busybox example.com:5000/t-b/c
      for filter in 'reference=t-*' 'reference=t-a:[0-9]' 'reference=*/t-b/*' label=none wrong=1; do
        docker images --filter "$filter" --format '{{.Repository}} {{.Tag}}'
      done
      id=$(docker inspect -f '{{.Id}}' t-a:1)
      docker image inspect -f '{{.RepoTags}} {{.Os}} {{json .Config}} {{len .RootFS.Layers}}' $(echo $id | cut -c8-19)
      docker image inspect missing; docker tag missing t-c; docker rmi missing
      docker rmi t-a:1 example.com:5000/t-b/c`,
  },
  {
    name: "an image that a container uses is a conflict",
    script: `docker create --name source busybox sleep 60; docker commit source t-used; docker rm source
      id=$(docker images -q t-used); docker create --name user t-used
      docker rmi t-used; docker rmi $id
      docker start user; docker rmi --force $id; docker rmi --force t-used
      docker images --quiet --filter dangling=true | grep -c $id
      docker rm --force user; docker rmi $id | ${WITHOUT_LAYERS}`,
  },
  {
    name: "commit keeps the files and the configuration",
    script: `docker run --name source -e A=1 -l t=commit busybox sh -c 'echo kept > /file; rm /bin/vi'
      docker commit -a kim -m note -c 'ENV B="x $A"' -c 'CMD ["cat", "/file"]' -c 'EXPOSE 80' -c 'WORKDIR /tmp' source t-commit:1
      docker inspect -f '{{.Author}} {{.Comment}} {{.Config.Cmd}} {{.Config.ExposedPorts}} {{.Config.Labels}}' t-commit:1
      docker run --rm t-commit:1; docker run --rm t-commit:1 sh -c 'echo $A $B $PWD; ls /bin/vi 2>&1'
      docker commit -c 'RUN true' source; docker rm source
      docker image prune --all --force --filter label=t=commit | grep -v reclaimed | ${WITHOUT_LAYERS}`,
  },
  {
    name: "import, save and load",
    script: `docker export $(docker create busybox) | gzip | docker import -c 'ENV A=imported' -m note - t-import
      docker history --format '{{.Comment}}' t-import; docker tag t-import t-import:2
      id=$(docker images -q t-import:2); docker save -o image.tar t-import; docker rmi $id; docker rmi t-import t-import:2 | ${WITHOUT_LAYERS}
      docker load -q -i image.tar | sort; docker run --rm $id /bin/sh -c 'echo $A'
      echo junk | docker load > /dev/null 2>&1; echo $?
      docker rmi --force $id | ${WITHOUT_LAYERS}`,
  },
];
