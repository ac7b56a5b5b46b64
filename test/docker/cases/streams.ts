// Attach, logs, exec and health checks.
import type { Case } from "../case.ts";
import { CONNECT } from "./sdks.ts";

/** Runs a program in a pseudo-terminal of 30 × 100, and types each of its arguments once the output has the one before. */
const TYPIST = `cat > typist.py <<'PY'
import fcntl, os, pty, select, signal, struct, sys, termios
command, *steps = sys.argv[1:]
pid, terminal = pty.fork()
if pid == 0:
    fcntl.ioctl(0, termios.TIOCSWINSZ, struct.pack("HHHH", 30, 100, 0, 0))
    os.execvp("sh", ["sh", "-c", "exec " + command])
seen = b""
def read():
    global seen
    # The CLI misses a resize that comes before it has installed its handler.
    while seen and not select.select([terminal], [], [], 0.2)[0]: os.kill(pid, signal.SIGWINCH)
    try: seen += os.read(terminal, 65536); return True
    except OSError: return False
for prompt, keys in zip(steps[::2], steps[1::2]):
    while prompt.encode() not in seen and read(): pass
    if keys == "RESIZE": fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack("HHHH", 40, 120, 0, 0))
    else: os.write(terminal, keys.encode().decode("unicode_escape").encode())
while read(): pass
print(seen, "exit", os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
PY
`;
const untilSize = (size: string) => `until [ "$(stty size 2>&1)" = "${size}" ]; do sleep 0.05; done`;

export const cases: Case[] = [
  {
    name: "docker run -i passes binary input on and ends it, and a slow reader gets all output",
    script: `head -c 8000000 /dev/urandom > data
      docker run --rm -i busybox sh -c 'cat; echo ended >&2; exit 4' < data 2> err | { sleep 1; cmp - data; }
      echo "exit \${PIPESTATUS[@]}"; cat err
      yes | docker run --rm -i busybox head -n 2`,
  },
  {
    name: "stdin stays open for the next client without StdinOnce",
    script: `${CONNECT}
      docker run -di --name box busybox sh -c 'read a; echo "$a"; read b; echo "$a $b"' > /dev/null
      $NODE -e '(async () => {
        const box = new (require("dockerode"))().getContainer("box");
        for (const line of ["one\\n", "two\\n"]) {
          const stream = await box.attach({ stream: true, stdin: true, stdout: true, hijack: true, _body: "" });
          stream.write(line);
          while (!String(await box.logs({ stdout: true })).includes(line));
          await stream.end().toArray();
        }
      })()'
      docker wait box; docker logs box`,
  },
  {
    name: "terminals have the client's size, follow a resize, and can be detached from",
    script: `${TYPIST}
      cat > session <<'SH'
${untilSize("30 100")}; stty size; read line; echo "got $line"; ${untilSize("40 120")}; echo resized; read line; exit 5
SH
      timeout -s KILL 20 $PYTHON typist.py 'docker run -it --name box --detach-keys ctrl-a,x busybox sh -c "$(cat session)"' \\
        100 'hi\\r' 'got hi' RESIZE resized '\\x01x'
      timeout -s KILL 20 $PYTHON typist.py 'docker exec -it box sh -c "$(cat session)"' 100 'hi\\r' 'got hi' RESIZE resized '\\r'
      docker inspect -f '{{.State.Status}}' box; docker logs box | od -c`,
  },
  {
    name: "logs span restarts and have tail, since, until, timestamps and follow",
    script: `docker run --name box busybox sh -c 'n=$(cat /n 2>/dev/null || echo 1); echo $((n + 1)) > /n
        echo "a$n"; echo "b$n"; sleep 0.5; echo "err$n" >&2; sleep 0.5; printf "end$n"' > /dev/null 2>&1
      between=$(date +%s.%N); docker start box; docker logs -f box 2>&1; echo
      for options in "--tail 0" "--tail 2" "--tail 6" "--tail all" "--since $between" "--until $between"; do
        echo "$options" | cut -c1-7; docker logs $options box 2>&1; echo
      done
      docker logs -t --details box 2>/dev/null | sed -E 's/[0-9T:-]{19}\\.[0-9]{9}Z/TIME/g'`,
  },
  {
    name: "exec has a user, variables, a directory, input, exit codes and events",
    script: `since=$(date +%s.%N); docker run -d --init --name box -e A=1 -w /tmp busybox sleep 60 > /dev/null
      docker exec -u 1234:5 -e B=2 -e UNSET -w /etc box sh -c 'id; pwd; echo $A $B; echo err >&2; exit 7' 2> err
      echo "exit $?"; cat err; docker exec box pwd
      head -c 3000000 /dev/urandom > data; docker exec -i box cat < data | cmp - data
      docker exec box sh -c 'kill -9 $$'; echo "exit $?"
      for options in "box nope" "box /etc" "-u nope box id" "-w /nope box id" "-w rel box id" "-d box nope"; do
        docker exec $options; echo "exit $?"
      done
      docker events --since $since --until $(date +%s.%N) -f container=box --format '{{.Action}} {{.Actor.Attributes.exitCode}}' | grep ^exec
      docker exec -d box sh -c 'sleep 0.2; echo detached > f'; docker exec box sh -c 'until [ -s f ]; do sleep 0.05; done; cat f'
      docker kill box; docker wait box; docker exec box id; echo "exit $?"`,
  },
  {
    name: "the SDKs inspect execs, and attach without an upgrade",
    script: `${CONNECT}
      cat > sdk.py <<'PY'
import docker
client = docker.from_env(); api = client.api
c = client.containers.run("busybox", "sleep 60", detach=True, init=True)
id = api.exec_create(c.id, ["sh", "-c", "echo out; echo err >&2; exit 2"], user="root")["Id"]
def show():
    found = api.exec_inspect(id); found["Pid"] = found["Pid"] > 0; print(sorted(found.items()))
show(); print(api.inspect_container(c.id)["ExecIDs"])
print(api.exec_start(id, demux=True)); show(); print(api.inspect_container(c.id)["ExecIDs"])
print(c.exec_run("sh -c 'echo out; echo err >&2'", stdout=False))
for call in (lambda: api.exec_inspect("nope"), lambda: api.exec_create(c.id, []), lambda: c.logs(stdout=False, stderr=False)):
    try: call()
    except docker.errors.APIError as error: print(error.status_code, error.explanation)
PY
      $PYTHON sdk.py
      $NODE -e '(async () => {
        const docker = new (require("dockerode"))();
        const c = await docker.createContainer({ Image: "busybox", Cmd: ["echo", "early"] });
        const stream = await c.attach({ stream: true, stdout: true });
        await c.start();
        console.log(Buffer.concat(await stream.toArray()));
        console.log(Buffer.concat(await (await c.attach({ logs: true, stdout: true })).toArray()));
      })()'`,
  },
  {
    name: "health checks report their results and never stop the container",
    script: `since=$(date +%s.%N)
      status() { until [ "$(docker inspect -f '{{.State.Health.Status}}' box)" = $1 ]; do sleep 0.1; done; }
      last() { docker inspect -f '{{json (index .State.Health.Log (len (slice .State.Health.Log 1)))}}' box | cut -d, -f3-; }
      docker run -d --init --name box --health-cmd 'sh /check' --health-interval 100ms --health-timeout 4s --health-retries 1 \\
        --health-start-period 1m --health-start-interval 100ms busybox sleep 60 > /dev/null
      until [ "$(docker inspect -f '{{len .State.Health.Log}}' box)" != 0 ]; do sleep 0.1; done
      docker inspect -f '{{.State.Health.Status}} {{.State.Health.FailingStreak}}' box
      check() { docker exec box sh -c "echo '$1' > /new; mv /new /check"; status $2; last; }
      check 'echo fine' healthy; check 'echo broken >&2; exit 3' unhealthy; check true healthy
      check 'echo slow; exec sleep 30' unhealthy
      docker inspect -f '{{.State.Status}}' box
      docker events --since $since --until $(date +%s.%N) -f container=box -f event=health_status --format '{{.Action}}'`,
  },
];
