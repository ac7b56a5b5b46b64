// A Compose project with a volume, and a stack. Each publishes a port.
import { expect } from "vitest";
import type { Cluster } from "../cluster.ts";
import { named, only, visit, witnessCommand } from "../witnesses.ts";
import { rowChecker, visitFromOutside, type Workload } from "./workload.ts";

function container(name: string, fields: object) {
  return { image: "busybox", command: witnessCommand(name), ...fields };
}

const PROJECT = {
  services: {
    front: container("shop/blog-front", { restart: "unless-stopped", ports: ["8081:80"] }),
    store: container("shop/blog-store", { restart: "unless-stopped", volumes: ["posts:/data"] }),
  },
  volumes: { posts: { external: true } },
};

const STACK = { services: { page: container("shop/wiki", { ports: ["8082:80"], deploy: { replicas: 2 } }) } };

const write = (file: object) => `cat > compose.yaml <<'END'\n${JSON.stringify(file)}\nEND`;

export function docker(cluster: Cluster): Workload {
  const { shop, servers } = cluster;
  const checkRows = rowChecker();
  return {
    name: "Docker",
    instances: { "shop/blog-front": 1, "shop/blog-store": 1, "shop/wiki": 2 },
    deploy: () =>
      shop.run(`tepui docker context; tepui volume create shop/posts --agent host-2
        ${write(PROJECT)}\ndocker compose --project-name blog up --detach
        ${write(STACK)}\ndocker stack deploy --detach --compose-file compose.yaml wiki`),
    async check(witnesses) {
      expect(await visit(only(witnesses, "shop/blog-front"), ["store"])).toEqual(["shop/blog-store"]);
      for (const replica of named(witnesses, "shop/wiki"))
        expect(await visit(replica, ["page"])).toEqual(["shop/wiki"]);
      for (const { address } of servers) {
        expect(await visitFromOutside(cluster, `${address}:8081`)).toBe("shop/blog-front");
        expect(await visitFromOutside(cluster, `${address}:8082`)).toBe("shop/wiki");
      }
      await checkRows(only(witnesses, "shop/blog-store"));
      const lists = await shop.run(`docker ps --filter name=blog --format '{{.Names}} {{.State}}' | sort
        docker service ls --filter name=wiki --format '{{.Name}} {{.Replicas}}'`);
      expect(lists).toBe("blog-front-1 running\nblog-store-1 running\nwiki_page 2/2\n");
    },
  };
}
