import type { Case } from "../case.ts";

/** Prints the status and the message with which a create request fails. */
const CREATE = `import docker
api = docker.from_env().api
def create(**body):
    response = api._post_json(api._url("/containers/create"), data={"Image": "busybox", **body})
    print(response.status_code, response.json().get("message"))
    return response.json().get("Id")
`;

export const cases: Case[] = [
  {
    name: "a container has Docker's defaults, and sees nothing of the agent",
    script: `docker run --rm -e A=1 -e EMPTY= -e ARCHITECTURE busybox sh -c '
      pwd; id; test "$HOSTNAME" = "$(hostname)" && hostname; env | sort; grep NoNewPrivs /proc/self/status
      grep CapEff /proc/self/status; ls /mnt 2> /dev/null | wc -l'`,
  },
  {
    name: "the options of docker run take effect",
    script: `docker run --rm -h my_host -u 1000:1001 --group-add 7 -w /made/here --read-only --tmpfs /t:size=1m \\
      --mount type=tmpfs,dst=/u,tmpfs-mode=1770,tmpfs-size=2m --add-host db:10.1.2.3 --ulimit nofile=100:200 \\
      --shm-size 3m --cap-drop ALL --cap-add chown --security-opt no-new-privileges -m 64m --cpus 0.25 \\
      --pids-limit 50 --sysctl net.ipv4.ip_unprivileged_port_start=80 --entrypoint sh busybox -c '
      hostname; id; pwd; echo $HOME; touch /x 2>&1; df -k /t /u /dev/shm | awk "{print \\$2, \\$6}"; stat -c %a /u
      grep db$ /etc/hosts; ulimit -Sn; ulimit -Hn; grep -E "CapBnd|NoNewPrivs" /proc/self/status
      cat /proc/sys/net/ipv4/ip_unprivileged_port_start; cd /sys/fs/cgroup
      cat memory.max memory/memory.limit_in_bytes pids.max pids/pids.max cpu.max cpu/cpu.cfs_quota_us 2> /dev/null; true'`,
  },
  {
    name: "inspect shows the merged configuration of a created container",
    script: `docker create --name aa -l k=v -e A=1 -p 8080:80 --restart on-failure:2 --stop-timeout 0 --stop-signal INT \\
        --health-cmd true --health-interval 2s -v data:/data:ro --entrypoint '' busybox echo 'a b' > /dev/null
      docker inspect -f '{{json .Config}} {{json .State}} {{.Name}} {{.Path}} {{json .Args}}' aa
      docker inspect -f '{{with .HostConfig}}{{json .PortBindings}} {{.RestartPolicy}} {{.Binds}} {{.NetworkMode}}
        {{.LogConfig}} {{.Memory}} {{.ShmSize}} {{.IpcMode}} {{json .PidsLimit}} {{.AutoRemove}}{{end}}' aa
      docker inspect -f '{{range .Mounts}}{{.Type}} {{.Name}} {{.Destination}} {{.Driver}} {{.Mode}} {{.RW}}{{end}}' aa
      docker inspect nothing; true`,
  },
  {
    name: "invalid create requests fail with Docker's messages and change nothing",
    script: `"$PYTHON" - <<'EOF'
${CREATE}
for body in [{"WorkingDir": "a"}, {"StopSignal": "X"}, {"Env": ["=a"]}, {"Entrypoint": [""]}, {"Image": "nothing"},
        {"Healthcheck": {"Interval": 5}}, {"Healthcheck": {"Retries": -1}}]:
    create(**body)
for host in [{"Memory": 100}, {"Memory": 10**7, "MemoryReservation": 10**8}, {"MemorySwap": 10**7},
        {"NanoCpus": 10**9, "CpuQuota": 2000}, {"CpuPeriod": 5}, {"ShmSize": -1}, {"CapAdd": ["x"]},
        {"AutoRemove": True, "RestartPolicy": {"Name": "always"}}, {"RestartPolicy": {"Name": "x"}},
        {"ExtraHosts": ["a:b"]}, {"Binds": ["./a:/b"]}, {"Binds": ["/a:/b", "/c:/b/"]}, {"Tmpfs": {"a": ""}},
        {"Mounts": [{"Target": "/a"}]}, {"Mounts": [{"Type": "bind", "Source": "a", "Target": "/a"}]},
        {"Mounts": [{"Type": "volume", "ReadOnly": True, "Target": "/a"}]}, {"VolumesFrom": ["nothing"]},
        {"PortBindings": {"80/tcp": [{"HostPort": "x"}]}}]:
    create(HostConfig=host)
print(api.containers(all=True), api.volumes()["Volumes"])
info = api.inspect_container(create(cmd="true", hostconfig={"autoremove": True, "binds": None}))
print(info["Config"]["Cmd"], info["HostConfig"]["AutoRemove"])
EOF`,
  },
  {
    name: "docker ps filters containers",
    script: `docker run --name web-1 -l app=web -v data:/data busybox sh -c 'exit 3'
      docker run -d --name web-2 -l app=web -l live --expose 90 busybox sleep 100 > /dev/null
      docker create --name db busybox > /dev/null
      docker ps -a --format '{{.Names}} {{.Image}} {{.Command}} {{.State}} {{.Ports}} {{.Mounts}} {{.Networks}}'
      docker ps -a --format '{{.Status}}' | cut -c 1-3
      for f in name=^/web name=b-2 label=app=web label=live status=created exited=3 exited=0 before=web-2 since=web-2 \\
          volume=data volume=/data expose=80-90 publish=90 ancestor=busybox ancestor=nothing health=none status=x a=b; do
        echo $f: $(docker ps -a -f $f --format '{{.Names}}' 2>&1)
      done
      echo $(docker ps --format '{{.Names}}') / $(docker ps -n 2 --format '{{.Names}}')`,
  },
  {
    name: "docker update changes the limits of a running container",
    script: `docker run -d --name aa -m 32m --memory-swap 32m busybox sleep 100 > /dev/null
      docker update -m 48m --memory-swap 48m --cpus 0.5 --pids-limit 30 --restart unless-stopped aa
      docker inspect -f '{{with .HostConfig}}{{.Memory}} {{.NanoCpus}} {{.PidsLimit}} {{.RestartPolicy.Name}}{{end}}' aa
      docker exec -w /sys/fs/cgroup aa cat memory.max memory/memory.limit_in_bytes pids.max pids/pids.max \\
        cpu.max cpu/cpu.cfs_quota_us 2> /dev/null; true`,
  },
];
