"""Prints what docker-py reports for its common calls."""
import io
import os
import tarfile
import urllib.request

import docker

client = docker.from_env()
print("ping", client.ping(), client.api.api_version)
print("run", client.containers.run("busybox", ["echo", "hello"], remove=True))
try:
    client.containers.run("busybox", ["sh", "-c", "echo broken >&2; exit 4"])
except docker.errors.ContainerError as error:
    print("failure", error.exit_status, error.stderr)
for get in client.containers.get, client.images.get, client.networks.get, client.volumes.get:
    try:
        get("missing")
    except docker.errors.NotFound as error:
        print(type(error).__name__, error.explanation)

volume = client.volumes.create("py-data", labels={"suite": "py"})
network = client.networks.create("py-net")
web = client.containers.create(
    "busybox",
    ["httpd", "-f", "-p", "80", "-h", "/www"],
    name="py-web",
    network="py-net",
    ports={"80/tcp": None},
    volumes={"py-data": {"bind": "/www", "mode": "rw"}},
    environment={"GREETING": "grüezi"},
    labels={"suite": "py"},
    mem_limit="64m",
    init=True,
)
archive = io.BytesIO()
with tarfile.open(fileobj=archive, mode="w") as tar:
    entry = tarfile.TarInfo("index.html")
    entry.size = 5
    tar.addfile(entry, io.BytesIO(b"page\n"))
print("put", web.put_archive("/www", archive.getvalue()))
web.start()
web.exec_run(["sh", "-c", "until wget -qO- 127.0.0.1; do sleep 0.05; done"])
web.reload()
print("status", web.status, web.attrs["HostConfig"]["Memory"], web.image.tags)
port = web.ports["80/tcp"][0]["HostPort"]
print("page", urllib.request.urlopen(f"http://{os.environ['API_HOST']}:{port}/").read())
print("by name", client.containers.run("busybox", "wget -qO- py-web", network="py-net", remove=True))
print("exec", web.exec_run(["sh", "-c", "echo $GREETING; echo warning >&2; exit 2"], demux=True))
print("stats", web.stats(stream=False, one_shot=True)["memory_stats"]["limit"])
print("listed", [each.name for each in client.containers.list(filters={"label": "suite=py"})])
web.stop()
print("stopped", web.wait()["StatusCode"], web.get_archive("/www/index.html")[1]["size"])
web.remove()
volume.remove()
network.remove()
