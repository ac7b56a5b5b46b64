"""Takes an app and a group through their lifecycles with Debian's python3-marathon. Prints the results as JSON."""
import json
import sys
import threading
import time

from marathon import MarathonApp, MarathonClient
from marathon.models import MarathonGroup, MarathonHealthCheck

PATIENCE_SECONDS = 120

client = MarathonClient(["http://127.0.0.1:1", sys.argv[1]])
events = []


def wait(what, isTrue):
    deadline = time.time() + PATIENCE_SECONDS
    while not isTrue():
        if time.time() > deadline:
            raise SystemExit(f"in vain: {what}")
        time.sleep(0.1)


def deployed():
    wait("for all deployments to end", lambda: not client.list_deployments())


def listen():
    for event in client.event_stream():
        events.append(event.event_type)


threading.Thread(target=listen, daemon=True).start()
wait("for the event stream", lambda: events)

check = MarathonHealthCheck(protocol="HTTP", path="/", interval_seconds=1, timeout_seconds=1, grace_period_seconds=60)
web = MarathonApp(cmd="exec python3 -m http.server $PORT0", cpus=0.1, mem=32, instances=2, ports=[0], health_checks=[check])
client.create_app("py/web", web)
deployed()
first = client.get_app("py/web")

first_version = first.version
first.env["A"] = "1"
client.update_app("py/web", first, force=True)
deployed()
updated = client.get_app("py/web")

client.scale_app("py/web", delta=-1)
deployed()
client.rollback_app("py/web", first_version)
deployed()
rolled_back = client.get_app("py/web", embed_tasks=True)

group = MarathonGroup(id="/pyg", apps=[MarathonApp(id="a", cmd="exec sleep 1000", cpus=0.1, mem=32)])
client.create_group(group)
deployed()
client.update_app("/pyg/a", MarathonApp(cpus=900))
client.delete_deployment(client.list_deployments()[0].id)
deployed()
cpus = client.get_app("/pyg/a").cpus

client.delete_app("py/web")
client.delete_group("/pyg")
deployed()
wait("for word of the last deployment", lambda: events.count("deployment_success") >= 7)

print(json.dumps({
    "healthy": first.tasks_healthy,
    "updated": updated.env,
    "rolledBack": [rolled_back.env, rolled_back.instances, [task.state for task in rolled_back.tasks]],
    "cpus": cpus,
    "left": [app.id for app in client.list_apps()],
    "events": sorted(set(events)),
}))
