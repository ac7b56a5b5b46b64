import type { Case } from "../case.ts";

/** docker-py shows the raw status and headers, which the CLI hides. */
const PYTHON = `$PYTHON - <<'EOF'
import docker, io, tarfile
api = docker.from_env().api
def tar(*entries, mode="w"):
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode=mode) as archive:
        for name, kind in entries:
            info = tarfile.TarInfo(name)
            info.type, info.uid, info.gid, info.mode = kind, 12, 13, 0o751
            archive.addfile(info)
    return out.getvalue()
def put(path, data, **params):
    response = api._put(api._url("/containers/files/archive"), params={"path": path, **params}, data=data)
    # dockerd responds to some bad requests with 500.
    print(path, response.status_code if response.status_code in (200, 404) else "refused")`;

export const cases: Case[] = [
  {
    name: "docker cp works before the start, while running and after the exit, and files survive a restart",
    script: `mkdir -p site/sub; echo one > site/sub/a; ln -s sub/a site/link; ln site/sub/a site/hard
      chown -hR 12:13 site; chmod 750 site/sub/a; touch -d 2020-01-02 site/sub/a
      docker create --name files --init -w /work -v /data busybox sh -c 'echo run >> /runs; sleep 600'
      docker cp site files:/work; docker cp site/. files:/data; docker cp site/sub/a files:/renamed
      docker start files
      docker exec files stat -c '%n %a %u:%g %h %F' site site/sub/a site/link /data/hard /renamed
      docker exec files sh -c 'stat -c %Y /renamed; until [ -e /runs ]; do sleep 0.1; done'
      echo two > b; docker cp b files:/data/; docker restart -t 0 files
      docker exec files sh -c 'until [ $(wc -l < /runs) = 2 ]; do sleep 0.1; done'; docker stop -t 0 files
      docker cp files:/data out; docker cp -L files:/data/link followed; docker cp files:/runs .
      find out -printf '%p %y %m %l\\n' | sort; cat followed runs out/b
      docker cp files:/work/site/. - | tar t; docker cp files:/missing .; docker cp b files:/missing/b; echo "exit $?"`,
  },
  {
    name: "docker diff and docker export show the layer without its volumes",
    script: `docker create --name fresh busybox; docker diff fresh
      docker run --name files -v /data busybox sh -c 'mkdir -p /a/b; touch /a/b/c /data/d /etc/new; rm /bin/ls; chmod 600 /etc/group'
      docker diff files | sort; docker export files | tar t | grep -E '^(a/|data|bin/l[ns]$)'`,
  },
  {
    name: "archives: path status, compression, replacement and refusals",
    script: `docker run --name files --mount dst=/fixed,src=fixed,ro busybox sh -c 'mkdir -p /d/e; echo hi > /d/f; chmod 4755 /d/f; ln -s d /l; ln -s ../no/x /d/dangling; mkfifo /d/p'
${PYTHON}
for path in ["/d", "/d/.", "/l", "/l/", "d/f", "/d/dangling", "/d/p", "/tmp"]:
    chunks, stat = api.get_archive("files", path)
    print(stat["name"], stat["mode"], stat["linkTarget"], tarfile.open(fileobj=io.BytesIO(b"".join(chunks))).getnames())
FILE, DIR = tarfile.REGTYPE, tarfile.DIRTYPE
for mode in ["gz", "bz2", "xz"]:
    put("/l", tar((mode, FILE), mode="w:" + mode))
put("/d", tar(("e", FILE)), noOverwriteDirNonDir=1)
put("/d", tar(("f", DIR)), noOverwriteDirNonDir=1)
put("/d", tar(("e", FILE), ("f", DIR), ("/new/implied", FILE)))
put("/d", tar(("../out", FILE)))
put("/d", tar())
put("/d", b"not an archive")
for path in ["/d/gz", "/missing", "/fixed"]:
    put(path, tar(("x", FILE)))
for entry in tarfile.open(fileobj=io.BytesIO(b"".join(api.get_archive("files", "/d")[0]))):
    print(entry.name, entry.type, oct(entry.mode), entry.uid, entry.gid)
EOF`,
  },
  {
    name: "a read-only root accepts archives only in its volumes",
    script: `docker create --name files --read-only -v /data busybox cat /data/a; echo content > a
      docker cp a files:/; docker cp a files:/data; docker start -a files`,
  },
];
