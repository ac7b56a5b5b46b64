// Shared storage and subpaths on a secured cluster, for containers, stacks, services and jobs. A directory with the same path
// on each machine stands in for a server.
// Guards: data.

import { beforeAll, expect, test } from "vitest";
import { shareCluster } from "../shared/cluster.ts";
import { type DockerCluster, withDeveloper } from "./cluster.ts";

const SHARE = "/srv/media";
const SMB = "--opt type=cifs --opt device=//nas/media --opt o=username=kim,password=hunter2";
const STACK = `services:
  web:
    image: busybox
    command: [sh, -c, "touch /part/stack; exec sleep 600"]
    stop_grace_period: 0s
    volumes: [{ type: volume, source: media, target: /part, volume: { subpath: part } }]
    deploy: { mode: global, update_config: { monitor: 1ms } }
volumes: { media: { driver_opts: { type: none, o: bind, device: ${SHARE} } } }`;

const sharedCluster = shareCluster();
let cluster: DockerCluster;

beforeAll(async () => {
  cluster = await withDeveloper(await sharedCluster(), "studio");
  await cluster.client.run("docker pull busybox");
});

const allow = (flags: string) =>
  cluster.workstation.run(`tepui namespace update studio ${flags}`, { env: cluster.admin });

test("the workload policy refuses shared storage by default, and a viewer sees no password", async () => {
  const { client, connect, member } = cluster;
  const viewer = await connect("vic", await member("vic", "studio", "viewer"));
  const volume = {
    name: "smb",
    containerPath: "/m",
    driverOptions: { type: "cifs", device: "//nas/media", o: "password=hunter2" },
  };
  const app = JSON.stringify({
    id: "/studio/smb",
    instances: 0,
    container: { docker: { image: "busybox" }, volumes: [volume] },
  });
  const apply = `echo '${app}' > app.json; tepui service apply app.json`;
  await client.run(`docker volume create ${SMB} smb`);
  for (const script of [
    "docker create -v smb:/m busybox",
    "docker service create -d --mount src=smb,dst=/m busybox",
    apply,
  ])
    expect((await client.shell(script)).stderr).toContain("--allow shared-storage=nas");
  await allow("--allow shared-storage=NAS");
  await client.run(`docker create --name smb -v smb:/m busybox; ${apply}`);
  const inspect = "docker volume inspect smb; docker inspect smb; tepui service show /studio/smb --json";
  expect((await client.run(inspect)).match(/hunter2/g)?.length).toBeGreaterThanOrEqual(2);
  const shown = await cluster.workstation.run("tepui service show /studio/smb --json", {
    env: cluster.admin,
  });
  expect(shown).toContain("hunter2");
  expect(await viewer.run(inspect)).not.toContain("hunter2");
  await client.run("docker rm smb; docker volume rm smb; tepui service rm /studio/smb");
  await allow("--deny shared-storage");
});

test("shared storage runs on every agent, and removing the volume deletes none of its data", async () => {
  const { client, servers } = cluster;
  await Promise.all(servers.map((server) => server.run(`mkdir -p ${SHARE}`)));
  await allow(`--allow host-mounts=${SHARE}`);
  await client.run(
    `cat > stack.yaml <<'END'\n${STACK}\nEND\ndocker stack deploy --detach=false -c stack.yaml site`,
  );
  const volumes = [
    {
      name: "media",
      containerPath: "/m",
      subpath: "part",
      driverOptions: { type: "none", o: "bind", device: SHARE },
    },
  ];
  const job = JSON.stringify({
    id: "studio.list",
    run: { cpus: 0.1, mem: 32, cmd: "ls /m/stack", docker: { image: "busybox" }, volumes },
  });
  const files = () => Promise.all(servers.map((server) => server.run(`ls ${SHARE}/part`)));
  await expect.poll(files, { timeout: 30_000 }).toEqual(servers.map(() => "stack\n"));
  await client.run(
    `echo '${job}' > job.json; tepui job apply job.json; tepui job run studio.list; tepui job rm studio.list`,
  );
  expect(await client.run("docker run --name lister -v site_media:/m busybox ls /m/part")).toBe("stack\n");
  expect((await client.shell("docker cp lister:/m/part .")).stderr).toContain("/m is shared storage");
  expect(await client.run("docker export lister | tar -t | grep ^m/")).toBe("m/\n");
  expect(await client.run("tepui volume ls")).toMatch(
    /^studio.site_media .* .srv.media +shared +studio_site/m,
  );
  expect(await client.run("tepui volume ls --json")).not.toContain("media");
  await client.run("docker rm lister; docker stack rm site; docker volume rm site_media");
  expect(await files()).toEqual(servers.map(() => "stack\n"));
  await allow("--deny host-mounts");
});
